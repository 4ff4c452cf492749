internal import NIOCore
internal import Replica
internal import VirtualIP

/// Keeps a node's output in order behind a release of the virtual IP, without blocking its loop.
///
/// A successor may claim the address as soon as it has this node's vote or reads its last entry. So
/// while a release is in progress, frames and disk writes wait. That is at most until the lease
/// expires, and to consensus it looks like a slow network and a slow disk.
final class ReleaseBarrier {
  private let address: any AddressTable
  private var waiting: [ReplicaEffects] = []
  private var isReleasing = false
  /// Carries out what has waited, but for the address actions.
  var resume: (ReplicaEffects) -> Void = { _ in }

  init(_ address: any AddressTable) { self.address = address }

  /// Performs a step's address actions.
  /// - Returns: whether the rest may be carried out now; if not, `resume` gets it later.
  func admit(_ effects: ReplicaEffects) -> Bool {
    guard !isReleasing else {
      waiting.append(effects)
      return false
    }
    for (index, action) in effects.address.enumerated() {
      guard let release = address.perform(action) else { continue }
      var rest = effects
      rest.address.removeFirst(index + 1)
      waiting.append(rest)
      isReleasing = true
      // Never at once: the caller has yet to finish with this step.
      release.assumeIsolated().whenComplete { _ in
        release.eventLoop.assumeIsolated().execute { self.released() }
      }
      return false
    }
    return true
  }

  private func released() {
    isReleasing = false
    let steps = waiting
    waiting = []
    for effects in steps where admit(effects) { resume(effects) }
  }
}
