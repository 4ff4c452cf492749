package import NIOCore
package import VirtualIP

/// Acquires and releases the virtual IP, through a loopback socket, the guard, or an operator's
/// program.
package protocol VIPActionHandler: AnyObject {
  /// Begins the action without waiting. The response to a claim comes later, as an input.
  /// - Returns: for a release that is still in progress, a future that completes when no connection
  ///   to the address is left and none can be made.
  func perform(_ action: AddressAction) -> EventLoopFuture<Void>?
}
