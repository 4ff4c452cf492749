internal import ClientProtocol
internal import Determinism
internal import RaftTypes

/// Tracks cases where two processes run as the same member because its disk was copied, for example
/// by cloning a machine. The peer handshake rejects the duplicate process, but an operator must
/// stop it.
struct DuplicateNodeTracker: Sendable {
  private struct DetectedClone {
    let address: String
    let at: Instant
  }

  private var duplicates = SortedMap<NodeID, DetectedClone>()

  /// How long a duplicate is reported after it was last seen. A running one reconnects about once a
  /// second.
  private static let retention = TimeSpan.seconds(10)

  mutating func record(_ node: NodeID, at address: String, _ now: Instant) {
    _ = duplicates.removeAll { now >= $1.at + Self.retention }
    duplicates[node] = DetectedClone(address: address, at: now)
  }

  /// The conditions of the local node `own`.
  func conditions(of own: NodeID, at now: Instant) -> [NodeCondition] {
    duplicates.filter { now < $0.1.at + Self.retention }.map { node, duplicate in
      let message =
        node == own
        ? "has a duplicate: another process at \(duplicate.address) runs as node \(node.number) "
          + "on a copy of its disk. Stop the copy"
        : "rejects a second node \(node.number) at \(duplicate.address), which runs on a copy "
          + "of that node's disk (a cloned machine, for example). Stop the copy"
      return NodeCondition(.duplicateNode, message)
    }
  }
}
