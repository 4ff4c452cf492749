package import NIOCore
package import VirtualIP

/// Takes and releases the virtual IP: by a socket on loopback, a guard, or an operator's program.
package protocol AddressTable: AnyObject {
  /// Begins the action without waiting. The response to a claim comes later, as an input.
  /// - Returns: for a release that is still in progress, a future that completes when no connection
  ///   to the address is left and none can be made.
  func perform(_ action: AddressAction) -> EventLoopFuture<Void>?
}
