internal import ArgumentParser
internal import ClientProtocol
internal import CommandSupervision
internal import Glibc
internal import KeyValueClient

/// How a user's command is stopped.
struct StopOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      """
      Time between SIGTERM and SIGKILL. Child processes left running when the command exits \
      also get this long before SIGTERM.
      """,
      valueName: "time"))
  var killAfter = TimeText(.seconds(5))

  /// Ends kvctl with the command's exit status. Without a command, prints the lock and holds it.
  func run(_ command: [String], holding lock: HeldLock) async throws {
    StopSignals.catchAll()
    if command.isEmpty { try Printer.print(lock.proof.headerText) }
    let held = HeldCommand(
      command, holding: lock, gracePeriod: killAfter.duration, TerminalMonitor())
    Glibc.exit(try await held.run())
  }
}
