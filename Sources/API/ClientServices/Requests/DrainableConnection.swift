/// A client connection that can be wound down without failing a request.
package protocol DrainableConnection: AnyObject {
  /// Takes the next steps toward closing. Called repeatedly, until the result is `.finished` or the
  /// drain times out. The caller closes the socket.
  /// - Parameter isOverdue: Whether the client has had enough time to stop sending requests.
  func drain(isOverdue: Bool) -> DrainProgress
}

/// What a draining connection is waiting for. Clients get less time than the node's own work.
package enum DrainProgress: Comparable, Sendable {
  case finished
  case waitingForClient
  case waitingForNode
}
