internal import Determinism
internal import RaftTypes

/// Members whose disks two processes run on, one of them on a copy, as of a cloned machine. The
/// connections refuse the copy; a person must stop it.
struct MemberCopies: Sendable {
  private struct Sighting {
    let address: String
    let at: Instant
  }

  private var sightings = SortedMap<NodeID, Sighting>()

  /// A copy that runs is met about once a second.
  private static let memory = TimeSpan.seconds(10)

  mutating func met(_ node: NodeID, at address: String, _ now: Instant) {
    _ = sightings.removeAll { now >= $1.at + Self.memory }
    sightings[node] = Sighting(address: address, at: now)
  }

  /// What `own` should say of itself.
  func remarks(of own: NodeID, at now: Instant) -> [String] {
    sightings.filter { now < $0.1.at + Self.memory }.map { node, sighting in
      node == own
        ? "has a duplicate: another process at \(sighting.address) runs as node \(node.number) "
          + "on a copy of its disk. Stop the copy"
        : "rejects a second node \(node.number) at \(sighting.address), which runs on a copy "
          + "of that node's disk (a cloned machine, for example). Stop the copy"
    }
  }
}
