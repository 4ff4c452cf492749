package import RaftTypes
internal import Synchronization

/// Reserves nodes for one fault at a time, so that overlapping faults do not undo each other. Also
/// limits the number of damaged disks, so that an intact copy of all data remains.
package final class FaultTargetReservations: Sendable {
  private struct State {
    var claimed: Set<NodeID> = []
    var damaged: Set<NodeID> = []
  }

  private let state = Mutex(State())
  private let maxDamaged: Int

  /// - Parameter maxDamaged: The number of disks that may be damaged at once.
  package init(maxDamaged: Int) { self.maxDamaged = maxDamaged }

  /// Reserves all of `nodes` for one fault. If any of them is unavailable, reserves none and
  /// returns false.
  package func claim(_ nodes: [NodeID]) -> Bool {
    state.withLock { state in
      guard state.claimed.isDisjoint(with: nodes) else { return false }
      state.claimed.formUnion(nodes)
      return true
    }
  }

  package func release(_ nodes: [NodeID]) { state.withLock { $0.claimed.subtract(nodes) } }

  /// Marks the node's disk as damaged. Returns false if that would exceed the limit.
  package func markDamaged(_ node: NodeID) -> Bool {
    state.withLock { state in
      guard state.damaged.contains(node) || state.damaged.count < maxDamaged else { return false }
      state.damaged.insert(node)
      return true
    }
  }

  /// Records that a damaged node has caught up again.
  package func markRepaired(_ node: NodeID) { state.withLock { _ = $0.damaged.remove(node) } }

  package var damaged: Set<NodeID> { state.withLock { $0.damaged } }
}
