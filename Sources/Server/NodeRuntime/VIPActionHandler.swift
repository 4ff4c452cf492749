package import NIOCore
package import VirtualIP

/// Acquires and releases the virtual IP by using a loopback socket, the vipguard helper, or an
/// operator's program.
package protocol VIPActionHandler: AnyObject {
  /// Starts a virtual IP action without blocking. The result of acquiring the address is delivered
  /// later as a `ReplicaInput`.
  /// - Returns: A future if the action is a release that has not finished yet. It completes when
  ///   all connections to the address are closed and no new ones can be made.
  func perform(_ action: VIPHostAction) -> EventLoopFuture<Void>?
}
