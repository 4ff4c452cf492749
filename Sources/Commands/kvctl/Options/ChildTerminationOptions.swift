internal import ArgumentParser
internal import ClientProtocol
internal import CommandSupervision
internal import Glibc
internal import JSONText
internal import KeyValueClient

/// The options for terminating a user-supplied child command.
struct ChildTerminationOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      """
      Time between SIGTERM and SIGKILL. Child processes left running when the command exits \
      also get this long before SIGTERM.
      """,
      valueName: "time"))
  var killAfter = DurationArgument(.seconds(5))

  /// Runs the command under the lock, then exits with its status. Without a command, prints the
  /// lock's token and holds the lock.
  func run(_ command: [String], holding lock: HeldLock, output: OutputOptions) async throws {
    StopSignals.installHandlers()
    if command.isEmpty {
      try output.print([lock.proof.headerText]) {
        $0.member("lock", lock.proof.headerText)
        $0.member("token", lock.token.number)
        $0.member("lease", lock.lease.id.number)
      }
    }
    let held = LockProtectedCommand(
      command, holding: lock, gracePeriod: killAfter.duration, TerminalProgressMonitor())
    Glibc.exit(try await held.run())
  }
}
