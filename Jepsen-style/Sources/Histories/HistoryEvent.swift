/// One line of a history: the invocation or completion of an operation.
public struct HistoryEvent: Hashable, Sendable {
  /// The event type, as named by Jepsen.
  public enum Kind: String, Hashable, Sendable, CaseIterable {
    /// The request is about to be sent.
    case invoke
    /// The operation succeeded, and `value` is its result.
    case ok
    /// The operation definitely had no effect.
    case fail
    /// The outcome is unknown: the operation may take effect at any later time, or never.
    case info
  }

  public var process: HistoryProcess
  public var kind: Kind
  /// The operation's name, such as "read", "write", "cas", "add" or "txn".
  public var function: String
  /// The key that the operation accesses. Nil if the history covers a single object, or if `value`
  /// contains the keys.
  public var key: HistoryValue?
  /// The argument in an invocation, the result in a completion.
  public var value: HistoryValue
  /// Nanoseconds since recording began. Checkers ignore this and use only event order.
  public var time: UInt64?
  /// The error message of an operation that failed or whose outcome is unknown.
  public var error: String?

  public init(
    process: HistoryProcess, kind: Kind, function: String, key: HistoryValue? = nil,
    value: HistoryValue = .null, time: UInt64? = nil, error: String? = nil
  ) {
    self.process = process
    self.kind = kind
    self.function = function
    self.key = key
    self.value = value
    self.time = time
    self.error = error
  }
}

/// The source of an event. It is either a numbered client, which runs one operation at a time, or a
/// named process such as the fault injector.
public enum HistoryProcess: Hashable, Sendable {
  case client(Int64)
  case named(String)

  /// The process that injects faults. Its events only annotate the history and do not form
  /// operations.
  public static let nemesis = HistoryProcess.named("nemesis")
}

extension HistoryProcess: CustomStringConvertible {
  public var description: String {
    switch self {
    case .client(let number): "\(number)"
    case .named(let name): name
    }
  }
}
