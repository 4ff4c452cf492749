internal import NIOCore
internal import Replica
internal import VirtualIP

/// Holds back a node's output until a release of the virtual IP completes, without blocking the
/// event loop.
///
/// A successor may claim the address as soon as it has this node's vote or last entry, so frames
/// and disk writes must wait for the release. The wait ends at lease expiry at the latest, and to
/// Raft it looks like a slow network and disk.
final class VIPReleaseBarrier {
  private let address: any VIPActionHandler
  private var waiting: [ReplicaEffects] = []
  private var isReleasing = false
  /// Performs held-back effects, except for their address actions.
  var resume: (ReplicaEffects) -> Void = { _ in }

  init(_ address: any VIPActionHandler) { self.address = address }

  /// Performs the VIP actions in `effects`, unless a release is still in progress.
  ///
  /// - Returns: true if the caller may perform the remaining effects now. Otherwise they are passed
  ///   to `resume` after the release completes.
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
      // Resume asynchronously, because the caller has not finished this step yet.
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
