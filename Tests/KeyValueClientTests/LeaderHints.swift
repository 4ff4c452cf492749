import Synchronization

@testable import KeyValueClient

/// The leader hints with which scripted servers redirect to each other. They are set after startup,
/// once all ports are known.
final class LeaderHints: Sendable {
  private let targets = Mutex<[Endpoint]>([])

  func set(_ endpoints: [Endpoint]) { targets.withLock { $0 = endpoints } }

  func rejection(of index: Int) -> ScriptedServer.Action {
    let leader = targets.withLock { $0.indices.contains(index) ? $0[index] : nil }
    return .error(421, "not_leader", outcome: "not_applied", leader: leader)
  }
}
