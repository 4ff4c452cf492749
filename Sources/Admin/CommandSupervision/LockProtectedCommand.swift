package import AdminSupport
internal import ChildProcesses
internal import ClientProtocol
internal import Glibc
package import KeyValueClient

/// A user's command that, with all its descendants, may run only while a lock is held.
package struct LockProtectedCommand {
  private let lock: HeldLock
  private let arguments: [String]
  private let gracePeriod: Duration
  private let monitor: any ProgressMonitor

  package init(
    _ arguments: [String], holding lock: HeldLock, gracePeriod: Duration,
    _ monitor: any ProgressMonitor
  ) {
    (self.lock, self.arguments, self.gracePeriod, self.monitor) = (
      lock, arguments, gracePeriod, monitor
    )
  }

  /// Runs the command and then releases the lock. If no command was given, holds the lock until
  /// kvctl receives a signal.
  /// - Returns: the command's exit status, as a shell reports it.
  package func run() async throws -> Int32 {
    guard !arguments.isEmpty else { return try await hold() }
    let command: RunningCommand
    do {
      command = try start()
    } catch {
      try? await lock.release()
      throw error
    }
    let wasCutShort = await supervise(command)
    guard command.state.isGone, let status = command.state.exitStatus else {
      let cause =
        command.state.isAbandoned
        ? "the command's supervisor process was killed"
        : "they belong to another user or are blocked in the kernel"
      throw CommandFailure(
        "cannot kill all processes of \(arguments[0]): \(cause); kill them manually now, before "
          + "the lock expires")
    }
    let wasLost = await lock.wasLost()
    let (cause, error) = (renewalFailure, lock.lease.renewalError)
    try? await lock.release()
    guard !wasLost, !wasCutShort else {
      let event = wasLost ? "was lost" : "could not be renewed in time"
      let effect =
        wasCutShort ? ", and \(arguments[0]) was terminated" : " while \(arguments[0]) ran"
      throw CommandFailure(
        "the lock \(event)\(effect)\(cause)", status: .negative, cause: error?.cause)
    }
    return status.shellCode
  }

  private func hold() async throws -> Int32 {
    while lock.isHeld, StopSignals.pending == nil {
      try await Task.sleep(for: Limits.commandPollInterval)
    }
    let (isHeld, cause, error) = (lock.isHeld, renewalFailure, lock.lease.renewalError)
    try? await lock.release()
    guard isHeld else {
      throw CommandFailure("the lock was lost\(cause)", status: .negative, cause: error?.cause)
    }
    return 0
  }

  private var renewalFailure: String {
    lock.lease.renewalError.map { ": \($0.code.rawValue): \($0.message)" } ?? "; see kvctl status"
  }

  /// The time at which the command gets SIGTERM: a quarter of the TTL before the lease's earliest
  /// possible expiry. Each lease renewal postpones this time. Once the lock is known to be lost,
  /// this time is in the past.
  private var terminationTime: ContinuousClock.Instant {
    lock.lease.end - lock.lease.timeToLive / 4
  }

  /// When SIGKILL is due. The margin before lease expiry allows for process teardown and clock
  /// drift.
  private var killTime: ContinuousClock.Instant { lock.lease.end - lock.lease.timeToLive / 10 }

  private func start() throws(CommandFailure) -> RunningCommand {
    guard .now < killTime else {
      throw CommandFailure(
        "the lock was lost before \(arguments[0]) could start; try a longer --ttl",
        status: .negative)
    }
    let variables: [String: String?] = [
      "QUOIN_LOCK": lock.proof.headerText, "QUOIN_TOKEN": "\(lock.token.number)",
      "QUOIN_LEASE": "\(lock.lease.id.number)",
    ]
    return try UserCommand(arguments: arguments, environment: variables, gracePeriod: gracePeriod)
      .start(deadline: killTime)
  }

  /// Waits until the command and all its descendants have exited. The lease is renewed meanwhile.
  /// - Returns: Whether the command was terminated because the lock was lost or about to expire.
  private func supervise(_ command: RunningCommand) async -> Bool {
    var wasCutShort = false
    var deadline: ContinuousClock.Instant?
    var exitTime: ContinuousClock.Instant?
    var wasSignaled = false
    while !command.isFinished {
      if case let latest = killTime, latest != deadline {
        command.tree.setDeadline(latest)
        deadline = latest
      }
      if let signal = StopSignals.take() {
        wasSignaled = true
        forward(signal, to: command)
      }
      if let status = command.state.exitStatus {
        let since = exitTime ?? .now
        exitTime = since
        // The command has exited, but its child processes may still be flushing output, as in `tee
        // >(gzip > log.gz)`. Terminate them only after the grace period, unless a signal stopped
        // the command.
        let wasStopped = wasSignaled && status != .exited(0)
        if wasStopped || .now >= since + gracePeriod { terminateLeftovers(of: command) }
      }
      if .now >= terminationTime {
        wasCutShort = wasCutShort || exitTime == nil || !command.isStopping
        command.terminate()
      }
      await command.poll()
    }
    return wasCutShort || command.state.hasExpired
  }

  /// Forwards a signal to the command. Ctrl-C and SIGHUP do not start the countdown to SIGKILL,
  /// because interactive shells survive Ctrl-C and daemons reload on SIGHUP.
  private func forward(_ signal: StopSignals.ReceivedSignal, to command: RunningCommand) {
    if signal.number == SIGHUP { return command.tree.signalCommand(SIGHUP) }
    if !signal.isKeystroke { command.stop(with: signal.number) }
  }

  private func terminateLeftovers(of command: RunningCommand) {
    if !command.isStopping {
      monitor.warn(
        "\(arguments[0]) has exited; terminating the processes that it left running (see "
          + "--kill-after)"
      )
    }
    command.terminate()
  }
}
