/// What the client listeners do, in this order, before a planned release of the VIP.
package enum VIPDrainStep: Hashable, Sendable {
  /// Keep accepting, but close each HTTP/1 connection after its next response.
  case endKeepAlive
  /// Accept no more connections, and finish the open ones.
  case finishConnections
}
