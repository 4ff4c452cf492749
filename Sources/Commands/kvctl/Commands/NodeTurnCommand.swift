internal import ArgumentParser
internal import ClusterAdmin
internal import CommandSupervision
internal import Glibc

struct NodeTurnCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "turn", abstract: "Run a command that stops this machine's node, one at a time.",
    discussion: """
      Run this as root on a member. It waits until no other node is restarting, and until this \
      one can stop without an outage. The next node gets its turn when this one has caught up \
      again, also after a reboot.

      Exits with the command's status; with 3 if the command was not run; or with 1 if the node \
      has not recovered a minute after it.

      Examples:
        kvctl node turn -- systemctl reboot
        kvctl node turn --wait 30m -- apt-get -y upgrade
      """)

  /// The hook of quoin-kvnode.service that runs this command: `stop` takes the cluster-wide restart
  /// lock (the turn), and `start` releases it.
  enum UnitStep: String, ExpressibleByArgument { case stop, start }

  @OptionGroup var turn: TurnOptions
  @OptionGroup var stop: ChildTerminationOptions
  @OptionGroup var output: OutputOptions
  @Option(help: .hidden) var unit: UnitStep?
  @Argument(parsing: .postTerminator, help: "Command to run, after --.")
  var command: [String] = []

  func validate() throws {
    guard command.isEmpty == (unit != nil) else {
      throw ValidationError("Give the command to run after --.")
    }
  }

  func run() async throws {
    // systemd runs ExecStop after a crash too, and then sets no MAINPID.
    if unit == .stop {
      guard getenv("MAINPID") != nil else { return }
      let isRestarting = await SystemdController.isRestarting
      guard isRestarting != false else { return }
      if isRestarting == nil {
        TerminalProgressMonitor().warn(
          "warning: systemctl list-jobs failed, so this stop takes a turn")
      }
    }
    guard geteuid() == 0 else { throw CommandFailure("run this as root", status: .usage) }
    var held: RestartTurn?
    do {
      guard try unit == .start || InstalledNode.exists() else {
        throw CommandFailure("this machine has no node: see kvctl setup", status: .usage)
      }
      held = try await RestartTurn.ofInstalledNode(
        isKept: unit == .start, monitor: TerminalProgressMonitor())
    } catch let failure as CommandFailure where failure.status != .usage {
      guard turn.force else { throw CommandFailure(failure.message, status: .negative) }
      TerminalProgressMonitor().warn("warning: \(failure.message); going on without a turn")
    }
    switch unit {
    case .stop:
      try await held?.take(within: turn.wait.duration, otherwise: .proceed) {
        await SystemdController.isRestarting != false
      }
      held?.keep()
    case .start: try await giveBack(held)
    case nil: try await run(under: held)
    }
  }

  private func run(under held: RestartTurn?) async throws {
    InterruptSignal.watch(includingHangup: true)
    let status: Int32
    let wasScheduled = SystemdController.hasScheduledShutdown
    do {
      try await held?.take(within: turn.wait.duration, otherwise: turn.force ? .force : .fail)
      status = try await ForegroundCommand.run(command, gracePeriod: stop.killAfter.duration)
    } catch {
      await held?.giveBack()
      throw CommandFailure("\(error)", status: .negative)
    }
    InterruptSignal.watch()
    // If the command scheduled a shutdown (`shutdown -r +5`), hold the restart lock until then.
    while !wasScheduled, SystemdController.hasScheduledShutdown, !InterruptSignal.isRequested {
      try await Task.sleep(for: .milliseconds(200))
    }
    do { try await giveBack(held) } catch {
      guard status != 0 else { throw error }
      Terminal.printError(error.message)
    }
    Glibc.exit(status)
  }

  private func giveBack(_ held: RestartTurn?) async throws(CommandFailure) {
    guard let obstacle = await held?.giveBack() else { return }
    throw CommandFailure(
      "the node has not recovered: \(obstacle); see kvctl status before you stop another")
  }
}

struct TurnOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp("How long to wait for this node's turn to restart.", valueName: "time"))
  var wait = DurationArgument(.seconds(600))
  @Flag(help: "Restart the node even if that costs the quorum or an address.") var force = false
}
