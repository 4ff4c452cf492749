package import AddressOwnership

/// Holds back a replica's effects while its host releases the VIP, and keeps them in order.
package struct VIPReleaseQueue: Sendable {
  private var waiting: [ReplicaEffects] = []

  package init() {}

  package var isReleasing: Bool { !waiting.isEmpty }

  /// Performs the VIP actions in `effects`, unless a release is still in progress.
  /// - Parameter perform: returns true if the action has begun a release.
  /// - Returns: whether the caller may send the frames and start the disk writes now.
  package mutating func admit(_ effects: ReplicaEffects, perform: (VIPHostAction) -> Bool) -> Bool {
    guard !isReleasing else {
      waiting.append(effects)
      return false
    }
    guard let index = effects.address.firstIndex(where: perform) else { return true }
    var rest = effects
    rest.address.removeFirst(index + 1)
    waiting.append(rest)
    return false
  }

  /// Ends the release and returns the held-back effects. Pass each to `admit` again.
  package mutating func released() -> [ReplicaEffects] {
    defer { waiting = [] }
    return waiting
  }
}
