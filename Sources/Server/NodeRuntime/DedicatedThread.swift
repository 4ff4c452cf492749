internal import CProcess

/// Runs a closure on a new, named thread.
enum DedicatedThread {
  private final class ClosureBox: Sendable {
    let body: @Sendable () -> Void

    init(_ body: @escaping @Sendable () -> Void) { self.body = body }
  }

  /// Runs `body` on a new thread, which exits when it returns.
  /// - Parameter name: The name shown by profilers and `top -H`, at most 15 bytes.
  static func start(_ name: String, _ body: @escaping @Sendable () -> Void) {
    precondition(name.utf8.count <= 15, "DedicatedThread: the name \(name) is too long")
    let code = process_start_thread(
      name,
      { context in
        if let context { Unmanaged<ClosureBox>.fromOpaque(context).takeRetainedValue().body() }
        return nil
      }, Unmanaged.passRetained(ClosureBox(body)).toOpaque())
    precondition(code == 0, "pthread_create for \(name): errno \(code)")
  }
}
