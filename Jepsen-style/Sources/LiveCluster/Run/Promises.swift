internal import ClientProtocol
internal import Faults
internal import Glibc
internal import KeyValueClient
internal import RaftTypes
internal import Synchronization

/// What nodes say of themselves and of the cluster, held against what is so: who calls itself ready
/// has what was committed, and as many nodes may fail as the status says.
final class Promises: Sendable {
  private let nodes: LiveNodes
  private let client: KeyValueClient
  private let lies = Mutex<[String]>([])
  private static let most = 8

  init(_ nodes: LiveNodes, _ client: KeyValueClient) {
    self.nodes = nodes
    self.client = client
  }

  /// What was said and was not so.
  var broken: [String] { lies.withLock { $0 } }

  private func accuse(_ what: String) {
    lies.withLock { if $0.count < Self.most { $0.append(what) } }
  }

  /// Asks all nodes again and again, until the run is over.
  func watch(until isOver: @Sendable () -> Bool) async {
    let watch = Stopwatch()
    var commits: [(index: LogIndex, seenAt: UInt64)] = []
    while !isOver() {
      for id in nodes.ids {
        let process = await Attendance(nodes, client).status(id)?.pid
        // A released program may call itself ready too early, which no change here can mend.
        guard !nodes.runsOtherVersion(id) else { continue }
        let isReady = await nodes.get("/readyz", of: id)?.status == 200
        // In this order: one process never has less than when it called itself ready.
        guard let status = await Attendance(nodes, client).status(id) else { continue }
        let known = commits.last { $0.seenAt + Limits.readyLag < watch.now }?.index ?? .zero
        if isReady, status.pid == process, status.appliedIndex < known {
          accuse(
            "\(id) called itself ready with \(status.appliedIndex.number) entries applied; 2 s "
              + "before \(known.number) were committed")
        }
        if status.commitIndex > commits.last?.index ?? .zero {
          commits.append((status.commitIndex, watch.now))
        }
      }
      commits.removeFirst(max(0, commits.count - 1000))
      try? await Task.sleep(for: .milliseconds(250))
    }
  }

  /// The first status in which a voter may fail, or else the last one. A status does not count a
  /// voter whose report is late, so a single one proves nothing on a busy machine.
  private func statusWithReserve() async -> ClusterStatus? {
    let watch = Stopwatch()
    while true {
      let status = try? await client.status()
      if status?.canLose ?? 0 > 0 || watch.now > Limits.readyLag { return status }
      try? await Task.sleep(for: .milliseconds(100))
    }
  }

  /// Lets as many voters fail as the status allows, in the middle of peace: the others must accept
  /// a write.
  /// - Returns: what was wrong with that.
  func tryReserve() async throws(LiveFailure) -> [String] {
    guard let status = await statusWithReserve() else { return ["nobody tells the status"] }
    let voters = status.nodes.filter { $0.reachable && $0.standing == .voter }.map(\.id)
    let lost = Array(voters.shuffled().prefix(status.canLose))
    guard !lost.isEmpty else {
      let nodes = status.nodes.map { "\($0.id) \($0.role) at \($0.lastIndex.number) \($0.remarks)" }
      return ["the status says that no node may fail any more: " + nodes.joined(separator: ", ")]
    }
    for id in lost { _ = nodes.kill(id) }
    let patient = nodes.client(
      deadline: .seconds(10),
      replyTimeout: .seconds(1))
    defer { patient.close() }
    var complaint: String?
    do throws(ClientError) {
      try await patient.put(Array("reserve".utf8)[...], [1], ifUnknown: .sendAgain)
    } catch {
      complaint =
        "the status said that \(status.canLose) more may fail; without \(lost.words) no write was "
        + "accepted within 10 s: \(error.message)"
    }
    for id in lost { try nodes.start(id) }
    return complaint.map { [$0] } ?? []
  }
}
