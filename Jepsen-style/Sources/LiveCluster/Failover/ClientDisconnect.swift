/// When and how a long-lived client connection was closed by the server side.
package struct ClientDisconnect: Equatable, Sendable {
  package enum ClientBehavior: String, CaseIterable, Sendable {
    /// The client sends nothing, as if waiting for a response.
    case idle
    /// The client writes at a fixed interval.
    case writing
  }

  package enum Cause: String, Sendable {
    case reset
    /// The server closed the connection with a FIN.
    case closed
  }

  package var behavior: ClientBehavior
  /// When the client detected the disconnect, in nanoseconds of CLOCK_BOOTTIME.
  package var at: UInt64
  package var cause: Cause

  package init(_ behavior: ClientBehavior, at: UInt64, _ cause: Cause) {
    self.behavior = behavior
    self.at = at
    self.cause = cause
  }

  package var line: String { "\(behavior.rawValue) \(at) \(cause.rawValue)\n" }

  /// Parses a line of `faultlab clients` output. Returns nil if the line is incomplete.
  package init?(line: some StringProtocol) {
    let fields = line.split(separator: " ")
    guard fields.count == 3, let behavior = ClientBehavior(rawValue: String(fields[0])),
      let at = UInt64(fields[1]), let cause = Cause(rawValue: String(fields[2]))
    else { return nil }
    self.init(behavior, at: at, cause)
  }
}
