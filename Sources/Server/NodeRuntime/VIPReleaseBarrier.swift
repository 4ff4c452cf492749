package import AddressOwnership
package import NIOCore
internal import Replica

/// Delays a node's peer messages and disk writes until it has released the virtual IP, without
/// blocking the event loop.
///
/// The delay is needed because the next leader may acquire the address as soon as it receives this
/// node's vote or last log entry. It lasts at most until the address lease expires. To Raft, it
/// looks like a slow network and disk.
final class VIPReleaseBarrier {
  private let address: any VIPActionHandler
  private var queue = VIPReleaseQueue()
  /// Called to perform the effects that were delayed by a virtual IP release. It must skip their
  /// virtual IP actions, which this barrier performs.
  var resume: (ReplicaEffects) -> Void = { _ in }

  init(_ address: any VIPActionHandler) { self.address = address }

  /// Performs the VIP actions in `effects`, unless a release is still in progress.
  ///
  /// - Returns: true if the caller may perform the remaining effects now. Otherwise they are passed
  ///   to `resume` after the release completes.
  func admit(_ effects: ReplicaEffects) -> Bool {
    queue.admit(effects) { action in
      guard let release = address.perform(action) else { return false }
      // Perform the delayed effects in a later event-loop task, because the caller is still
      // processing the current effects.
      release.assumeIsolated().whenComplete { _ in
        release.eventLoop.assumeIsolated().execute { self.released() }
      }
      return true
    }
  }

  private func released() {
    for effects in queue.released() where admit(effects) { resume(effects) }
  }
}

/// Acquires and releases the virtual IP by using a loopback socket, the vipguard helper, or an
/// operator's program.
package protocol VIPActionHandler: AnyObject {
  /// Starts a virtual IP action without blocking. The result of acquiring the address is delivered
  /// later as a `ReplicaInput`.
  /// - Returns: A future if the action is a release that has not finished yet. It completes when
  ///   all connections to the address are closed and no new ones can be made.
  func perform(_ action: VIPHostAction) -> EventLoopFuture<Void>?
}
