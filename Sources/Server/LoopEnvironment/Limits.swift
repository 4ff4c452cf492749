internal import NIOCore

enum Limits {
  /// The longest chain of tasks that socket work defers, such as a flush, a close and its teardown.
  static let deferredTaskDepth = 4
  /// Long enough that a timer is not yet due when the loop next looks for tasks.
  static let pollDelay = TimeAmount.microseconds(100)
}
