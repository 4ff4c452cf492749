package import RaftTypes

/// The result of one of the tests that `kvctl doctor` runs on a host.
package struct HostCheck: Hashable, Sendable {
  /// The raw value is the name used in JSON.
  package enum Result: String, Sendable {
    case passed
    /// Worth knowing, but it may be intended.
    case note
    case failed
  }

  /// What was tested, such as `disk` or `peer_port`.
  package var name: String
  package var result: Result
  /// Nil unless the check has failed.
  package var code: HealthCode?
  /// The member at the other end of a network check.
  package var peer: NodeID?
  /// The evidence. It completes a sentence that starts with the host's name.
  package var message: String

  /// The free disk space, in bytes, below which a check reports a problem.
  package static let diskReserve = Limits.diskReserve
  /// The name of the check that connects to a member's peer port.
  package static let peerPort = "peer_port"

  package init(_ name: String, _ message: String, failure: HealthCode? = nil, peer: NodeID? = nil) {
    (self.name, self.message, self.code, self.peer) = (name, message, failure, peer)
    result = failure == nil ? .passed : .failed
  }

  package static func note(_ name: String, _ message: String) -> Self {
    var check = Self(name, message)
    check.result = .note
    return check
  }
}
