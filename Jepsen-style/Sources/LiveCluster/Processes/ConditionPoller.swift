internal import Glibc

/// Waits for a state change in another process or the kernel.
enum ConditionPoller {
  /// Checks the condition every 2 ms and returns whether it became true within `milliseconds`.
  @discardableResult
  static func wait(_ milliseconds: Int, until condition: () -> Bool) -> Bool {
    for _ in 0..<(milliseconds / 2) {
      if condition() { return true }
      usleep(2000)
    }
    return condition()
  }
}
