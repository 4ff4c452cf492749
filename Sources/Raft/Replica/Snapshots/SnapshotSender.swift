internal import Determinism
internal import PeerProtocol
internal import RaftCore
internal import RaftTypes

/// Reads and sends the chunks of a snapshot that the Raft core requests, with at most one read in
/// progress per follower.
///
/// The core repeats a request after every election timeout. If a read takes longer than that,
/// queuing each repetition would delay the next chunk more and more, until the transfer stalled.
struct SnapshotSender: Sendable {
  private struct Read: Sendable {
    let current: SnapshotSendRequest
    /// The latest request. It is read next, unless it repeats `current`.
    var latest: SnapshotSendRequest
  }

  private var reads = SortedMap<NodeID, Read>()

  mutating func request(_ request: SnapshotSendRequest, _ node: inout ReplicaState) {
    guard reads[request.to] == nil else {
      reads[request.to]?.latest = request
      return
    }
    reads[request.to] = Read(current: request, latest: request)
    node.effects.snapshots.append(.send(request))
  }

  /// - Parameter chunk: Nil if the read failed. The core then repeats its request.
  mutating func readEnded(_ chunk: SnapshotChunk?, for peer: NodeID, _ node: inout ReplicaState) {
    let read = reads[peer]
    reads[peer] = nil
    guard node.core.isLeader else { return }
    if let chunk {
      let envelope = Envelope(
        from: node.settings.id, to: peer, term: node.core.term, message: .snapshotChunk(chunk))
      node.send(.raft(envelope), to: peer)
    }
    if let read, read.latest != read.current { request(read.latest, &node) }
  }
}
