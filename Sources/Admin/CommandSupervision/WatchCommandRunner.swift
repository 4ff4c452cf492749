package import AdminSupport
internal import BinaryCodec
internal import ChildProcesses
internal import ClientProtocol
package import KeyValueClient

/// Runs a user's command for each watch event, one at a time. Background processes that a command
/// leaves behind are terminated when the watch ends.
package struct WatchCommandRunner: Sendable {
  private let arguments: [String]
  private let gracePeriod: Duration
  private let monitor: any ProgressMonitor
  private let variables: @Sendable (String) -> [String: String?]

  /// - Parameter variables: Returns the command's environment variables for a changed key.
  package init(
    _ arguments: [String], gracePeriod: Duration, _ monitor: any ProgressMonitor,
    variables: @escaping @Sendable (String) -> [String: String?]
  ) {
    (self.arguments, self.gracePeriod, self.monitor) = (arguments, gracePeriod, monitor)
    self.variables = variables
  }

  /// Runs until the watch fails or kvctl receives a termination signal.
  package func run(_ changes: WatchSequence) async throws {
    StopSignals.installHandlers()
    let work = Task { try await handle(changes) }
    let canceller = Task {
      while StopSignals.pending == nil { try await Task.sleep(for: Limits.commandPollInterval) }
      work.cancel()
    }
    let result = await work.result
    canceller.cancel()
    if let signal = StopSignals.pending { StopSignals.exit(by: signal.number) }
    try result.get()
  }

  private func handle(_ changes: WatchSequence) async throws {
    var running: [RunningCommand] = []
    var failure: (any Error)?
    do {
      for try await change in changes {
        for event in change.events where StopSignals.pending == nil {
          let command = try start(for: event, at: change.revision)
          running.append(command)
          await wait(for: command, event, at: change.revision)
          running.removeAll { $0.tree.state.isGone || $0.isFinished }
        }
      }
    } catch {
      failure = error
    }
    await stop(running)
    if let failure { throw failure }
  }

  private func start(
    for event: KeyEvent, at revision: Revision
  ) throws(CommandFailure) -> RunningCommand {
    let value = event.item?.value ?? []
    var variables = variables(event.keyText)
    variables["QUOIN_KEY_ESCAPED"] = EscapedText.string(event.key)
    variables["QUOIN_REVISION"] = "\(revision.number)"
    variables["QUOIN_TYPE"] = event.item == nil ? "delete" : "put"
    variables["QUOIN_VALUE"] = String(decoding: value, as: UTF8.self)
    return try UserCommand(
      arguments: arguments, environment: variables, input: value, gracePeriod: gracePeriod
    ).start()
  }

  private func wait(for command: RunningCommand, _ event: KeyEvent, at revision: Revision) async {
    while command.state.exitStatus == nil, StopSignals.pending == nil { await command.poll() }
    guard StopSignals.pending == nil, let code = command.state.exitStatus?.shellCode, code != 0
    else { return }
    monitor.warn(
      "\(arguments[0]) exited with status \(code) for key \(EscapedText.string(event.key)) at "
        + "revision \(revision.number); continuing")
  }

  private func stop(_ commands: [RunningCommand]) async {
    for command in commands {
      if let signal = StopSignals.pending {
        command.stop(with: signal.isKeystroke ? nil : signal.number)
      } else {
        command.terminate()
      }
    }
    while commands.contains(where: { !$0.isFinished }) {
      for command in commands where !command.isFinished {
        // Once the command has exited, send SIGTERM to its remaining processes, because a shell's
        // background jobs ignore SIGINT and SIGQUIT.
        if command.state.exitStatus != nil { command.terminate() }
        await command.poll()
      }
    }
    guard commands.contains(where: { !$0.state.isGone }) else { return }
    monitor.warn("cannot kill all processes of \(arguments[0]); kill them manually")
  }
}
