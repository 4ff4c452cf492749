import ChildProcesses

/// One run of an operator's program: a hook, a health check or `backup.command`.
struct Hook {
  private let process: ChildProcess

  init(_ program: String, _ arguments: [String]) throws(SpawnError) {
    process = try ChildProcess(Invocation([program] + arguments), as: .task)
  }

  /// Nil while it runs; then whether it exited with 0.
  func outcome() -> Bool? { process.exitStatus().map { $0 == .exited(0) } }

  /// Kills it and all its descendants.
  func kill() { process.kill() }
}
