/// A netfilter dump that is read one datagram at a time, because it may be too long for one step.
final class NetlinkListing {
  private let socket = NFTablesSocket()
  private let operation: String
  /// False after the end of the list, and after an error.
  private(set) var isActive = false

  init(_ operation: String) { self.operation = operation }

  func start(_ request: NetlinkMessage) throws(NetworkError) {
    _ = try socket.opened().send([request], operation)
    isActive = true
  }

  func next() throws(NetworkError) -> [NetlinkReply] {
    isActive = false
    guard var replies = try socket.opened().receive(operation) else {
      throw .invalidResponse(operation: operation)
    }
    if let code = replies.last?.code {
      guard code == 0 else { throw .system(operation, code) }
      replies.removeLast()
    } else {
      isActive = true
    }
    return replies
  }
}
