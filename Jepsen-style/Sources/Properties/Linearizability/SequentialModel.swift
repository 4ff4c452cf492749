/// The sequential specification of an object, against which a history is checked.
///
/// A call includes both request and response. The model returns the next state, or reports that the
/// response is impossible.
public protocol SequentialModel: Sendable {
  /// The object's state. Equal states must respond identically to all future calls. Keep it small,
  /// because the search compares and hashes it often.
  associatedtype State: Hashable & Sendable
  /// A request with its response. Equal calls must be interchangeable.
  associatedtype Call: Hashable & Sendable

  /// The state before any operation.
  var initial: State { get }

  /// Returns the state after `call`, or nil if its response is impossible in `state`.
  func apply(_ call: Call, to state: State) -> State?

  /// Whether the call never changes the state. Such calls are linearized as early as possible.
  func isReadOnly(_ call: Call) -> Bool
}

/// A call with the positions of its invocation and completion.
public struct TimestampedOperation<Call: Hashable & Sendable>: Hashable, Sendable {
  public let call: Call
  /// Position of the invocation in the history.
  public let invoked: Int
  /// The position of the completion. Nil if the outcome is unknown: the call may take effect at any
  /// later time, or never.
  public let completed: Int?
  /// The operation's index in `History.operations`.
  public let operation: Int

  public init(_ call: Call, invoked: Int, completed: Int?, operation: Int) {
    precondition(
      completed.map { $0 > invoked } ?? true, "operation \(operation) ended before it began")
    self.call = call
    self.invoked = invoked
    self.completed = completed
    self.operation = operation
  }
}
