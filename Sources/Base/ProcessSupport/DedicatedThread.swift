internal import CProcess

/// Runs a closure on a new, named thread.
package enum DedicatedThread {
  private final class ClosureBox: Sendable {
    let body: @Sendable () -> Void

    init(_ body: @escaping @Sendable () -> Void) { self.body = body }
  }

  /// Runs `body` on a new thread, which exits when it returns.
  /// - Parameter name: The name shown by profilers and `top -H`, at most 15 bytes.
  /// - Returns: Zero, or the errno value if the thread could not be created.
  package static func start(_ name: String, _ body: @escaping @Sendable () -> Void) -> Int32 {
    precondition(name.utf8.count <= 15, "DedicatedThread: the name \(name) is too long")
    let box = Unmanaged.passRetained(ClosureBox(body))
    let code = process_start_thread(
      name,
      { context in
        if let context { Unmanaged<ClosureBox>.fromOpaque(context).takeRetainedValue().body() }
        return nil
      }, box.toOpaque())
    if code != 0 { box.release() }
    return code
  }
}
