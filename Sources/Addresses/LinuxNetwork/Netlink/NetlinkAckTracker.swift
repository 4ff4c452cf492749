/// Collects the kernel's acknowledgements for the messages of one request.
struct NetlinkAckTracker {
  private let sequences: ClosedRange<UInt32>
  private var missing: Int
  private var firstError: Int32?

  /// - Parameter count: how many of the messages requested an acknowledgement.
  init(to sequences: ClosedRange<UInt32>, expecting count: Int) {
    self.sequences = sequences
    missing = count
  }

  /// Ignores replies to other requests.
  mutating func record(_ reply: NetlinkReply) {
    guard sequences.contains(reply.sequence), let code = reply.code else { return }
    if code == 0 { missing -= 1 } else { firstError = firstError ?? code }
  }

  /// Throws the first error, or `invalidResponse` if an acknowledgement is missing.
  func validate(_ operation: String) throws(NetworkError) {
    if let firstError { throw .system(operation, firstError) }
    guard missing == 0 else { throw .invalidResponse(operation: operation) }
  }
}
