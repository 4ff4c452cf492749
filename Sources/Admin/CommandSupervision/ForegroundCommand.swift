package import AdminSupport
internal import ChildProcesses

/// Runs a user's command until it exits, forwarding the termination signals that kvctl receives.
package enum ForegroundCommand {
  /// Terminates the processes that the command leaves behind.
  /// - Returns: the command's exit status, as a shell reports it.
  package static func run(_ arguments: [String], gracePeriod: Duration) async throws(CommandFailure)
    -> Int32
  {
    StopSignals.installHandlers()
    let command = try UserCommand(arguments: arguments, gracePeriod: gracePeriod).start()
    while !command.isFinished {
      if let signal = StopSignals.take(), !signal.isKeystroke { command.stop(with: signal.number) }
      if command.state.exitStatus != nil { command.terminate() }
      await command.poll()
    }
    guard let status = command.state.exitStatus else {
      throw CommandFailure("the outcome of \(arguments[0]) is unknown: its supervisor was killed")
    }
    return status.shellCode
  }
}
