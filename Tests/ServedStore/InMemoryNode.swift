internal import ClientProtocol
internal import Determinism
internal import HTTPAPI
internal import KeyValueStore
internal import RaftTypes

/// A fake node that applies every command to its store immediately.
final class InMemoryNode: ClientCallPort, HTTPNodeDelegate {
  let leader: NodeID? = NodeID(1)
  let cluster: ClusterID? = ClusterID(1, epoch: 1)
  private var store = Store()
  private let outcome: @Sendable (Int) -> ServedStore.ScriptedOutcome
  private(set) var requestCount = 0

  init(_ outcome: @escaping @Sendable (Int) -> ServedStore.ScriptedOutcome) {
    self.outcome = outcome
    // A new cluster's log starts with a feature level entry.
    let position = LogPosition(term: .zero, index: store.appliedIndex.next)
    _ = store.apply(Entry(position: position, logTime: .zero, payload: .level(.newest)))
  }

  var header: ReplyHeader {
    ReplyHeader(
      node: NodeID(1), term: Term(1), index: store.appliedIndex, revision: store.revision)
  }

  private var status: NodeStatus {
    NodeStatus(
      id: NodeID(1), pid: 4711, clientAddress: "127.0.0.1:1", peerAddress: "127.0.0.1:2",
      role: .leader, term: Term(1), lastIndex: store.appliedIndex,
      commitIndex: store.appliedIndex, appliedIndex: store.appliedIndex, snapshotIndex: .zero,
      stateHash: store.stateHash, revision: store.revision, keys: 0, diskBytes: 0,
      reachable: true)
  }

  var condition: NodeHealth {
    NodeHealth(
      isAlive: true, disk: DiskIncarnation(1), cluster: cluster, status: status,
      leader: nil, checks: [])
  }

  func fetchHealth(_ completion: @escaping (Result<NodeHealth, ClientError>) -> Void) {
    completion(.success(condition))
  }

  func submit(_ call: ClientCall, from receiver: any ClientReplyReceiver, tag: UInt64) {
    requestCount += 1
    let deliver = { (body: ClientReply.Body) in
      receiver.deliver(ClientReply(header: self.header, body: body), tag: tag)
    }
    switch outcome(requestCount - 1) {
    case .delivered: deliver(perform(call.request))
    case .neverSent: _ = perform(call.request)
    case .replied(let body): deliver(body)
    case .rejected(let code, let retryable):
      deliver(
        .failed(ClientError(code, "scripted", outcome: .notApplied, retryable: retryable)))
    case .unknown:
      _ = perform(call.request)
      deliver(
        .failed(ClientError(.connectionLost, "scripted", outcome: .unknown, retryable: false)))
    }
  }

  private func perform(_ request: ClientRequest) -> ClientReply.Body {
    switch request {
    case .write(let bytes):
      let time = LogTime(milliseconds: store.appliedTime.milliseconds + 1)
      return .written(store.apply(bytes, at: store.appliedIndex.next, time: time))
    case .read(let query, _):
      do {
        return .range(try store.read(query))
      } catch {
        return .failed(
          ClientError(.compacted, "\(error)", outcome: .notApplied, retryable: false))
      }
    case .transferLeadership(let target): return .transferred(to: target ?? NodeID(2))
    case .takeSnapshot:
      return .snapshotTaken(LogPosition(term: Term(1), index: store.appliedIndex), bytes: 4096)
    case .clusterStatus:
      return .status(
        ClusterStatus(
          cluster: ClusterID(0xfeed, epoch: 1), term: Term(1), leader: NodeID(1),
          revision: store.revision,
          vip: VirtualAddressStatus(address: "127.0.0.100:7379", holder: NodeID(1)),
          nodes: [status], canLose: 0,
          level: store.level))
    case .examine, .watch, .awaitChange, .services:
      return .failed(
        ClientError(.badRequest, "not served here", outcome: .notApplied, retryable: false))
    case .raiseLevel: return .levelRaised(store.level)
    case .changeMembership, .membership:
      let member = Member(
        id: status.id, incarnation: DiskIncarnation(1), peerAddress: status.peerAddress,
        clientAddress: status.clientAddress)
      return .membership(
        MembershipView(
          membership: Membership(voters: [member]), index: LogIndex(1), isCommitted: true,
          leader: status.id, last: store.appliedIndex,
          matches: SortedMap([(status.id, store.appliedIndex)])))
    }
  }
}
