internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import ClusterBootstrap
internal import Epochs
internal import JSONText
internal import KeyValueStore
internal import RaftTypes

struct RecoverCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "recover", abstract: "Recover a cluster after permanent loss of quorum.",
    discussion: """
      Stop all surviving nodes and pass their data directories, copied to one machine if \
      necessary.

      Recovery starts a new recovery epoch: a generation number that keeps out nodes with data \
      from before the recovery. A lost node that returns with its old data is rejected. It may \
      have writes that the recovery lacks, so move its data directory aside before you add it \
      again with kvctl member add. See docs/guides/RECOVERY.md for the full procedure.
      """,
    subcommands: [Plan.self, Apply.self, RecoverAddressCommand.self, RecoverDismissCommand.self])

  /// The data directories of the surviving nodes.
  struct DirectoryArguments: ParsableArguments {
    @Argument(
      help: ArgumentHelp(
        "Data directories of stopped nodes, such as /var/lib/quoin/n1.", valueName: "dir"))
    var directories: [String]

    func warnIfSuperseded() {
      for warning in directories.compactMap(RecoveryEpochDismissal.warningBeforeRecovery) {
        Terminal.printError(warning)
      }
    }

    func validate() throws {
      let names = try directories.map { try Paths.absolute($0) }
      guard Set(names).count == names.count else {
        throw ValidationError(
          "a directory is specified more than once in: \(directories.joined(separator: " "))")
      }
    }
  }

  struct Plan: ParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Show what a recovery would keep and what may be lost.",
      discussion: """
        Changes nothing.

        Examples:
          kvctl recover plan /var/lib/quoin/n1 copies/n2
        """)

    @OptionGroup var subject: DirectoryArguments
    @OptionGroup var output: OutputOptions

    func run() throws {
      for directory in subject.directories { try OfflineNodeOperations.checkIsIdle(directory) }
      let plan = try RecoveryPlan(subject.directories.map(SurvivingReplica.init(reading:)))
      let state = try RecoveredStoreState(plan)
      subject.warnIfSuperseded()
      try Printer.print(as: output.format, json: plan.document(state), plan.lines(state))
    }
  }

  struct Apply: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Rewrite the surviving nodes' data directories so that they form a quorum.",
      discussion: """
        Nothing is deleted: the previous contents of each directory are moved to its \
        before-epoch-N subdirectory. The command is safe to interrupt and rerun. Afterwards, start \
        the nodes as usual.

        The command probes every member's address first, and fails if a member may be running.

        Examples:
          kvctl recover apply /var/lib/quoin/n1 copies/n2
          kvctl recover apply /var/lib/quoin/n1 copies/n2 --keep-node 1 --yes
        """)

    @OptionGroup var subject: DirectoryArguments
    @Option(
      help: ArgumentHelp(
        "IDs of the nodes to keep as members. Default: all specified nodes.",
        valueName: "id,…"))
    var keepNode: String?
    @Flag(help: "Do not ask for confirmation.")
    var yes = false
    @Flag(help: "Proceed even if the directories form a quorum and need no recovery.")
    var despiteQuorum = false
    @Flag(help: "Proceed even if something responds at a member's address.")
    var ignoreRunning = false
    @OptionGroup var output: OutputOptions

    func run() async throws {
      let kept = try NodeIDListParser.parse(keepNode, option: "--keep-node")
      let locks = try subject.directories.map(OfflineNodeOperations.lock)
      defer { withExtendedLifetime(locks) {} }
      let states = try subject.directories.map(
        RecoveryResumePlanner.DataDirectoryState.init(reading:))
      switch try RecoveryResumePlanner.decide(states) {
      case .finish(let directories):
        try directories.forEach(RecoveryExecutor.finish)
        try output.note(["completed an interrupted recovery in \(directories.count) directories"])
      case .restart:
        let plan = try RecoveryPlan(subject.directories.map(SurvivingReplica.init(reading:)))
        let state = try RecoveredStoreState(plan)
        let executor = try RecoveryExecutor(plan, state, keeping: kept)
        try output.note(plan.lines(state, withNext: false))
        subject.warnIfSuperseded()
        try checkRecoveryIsNeeded(plan)
        if !yes { try Terminal.confirm(epoch: plan.nextCluster.epoch) }
        // Check that the members are stopped. This must come after the confirmation prompt, because
        // a member may start while the prompt is waiting.
        let isCopy = try await plan.requireStoppedMembers(
          ignoresRunning: ignoreRunning, monitor: TerminalProgressMonitor(), dialer: Dialer())
        if isCopy {
          for directory in subject.directories { try CopyMark.set(true, in: directory) }
          Terminal.printError(CopyMark.notice)
        }
        try executor.run()
        let voters = executor.survivors.map { "\($0.node.number)" }.joined(separator: ", ")
        try output.note([
          "created recovery epoch \(plan.nextCluster.epoch) with voters \(voters)",
          "revision   new writes continue after revision \(executor.epoch.state.revision.number)",
        ])
      }
      try output.note([
        """
        next       start these nodes; move the others' data directories aside, and re-add those \
        nodes with kvctl member add
        """
      ])
      try output.print { $0.member("directories", subject.directories) }
    }

    private func checkRecoveryIsNeeded(_ plan: RecoveryPlan) throws(CommandFailure) {
      guard plan.hasQuorum, !despiteQuorum else { return }
      throw CommandFailure(
        "these directories form a quorum, so no recovery is needed; start their nodes "
          + "instead, and no data is lost. If their addresses changed, see kvctl recover "
          + "address; to recover anyway, pass --despite-quorum; nothing was changed")
    }
  }
}

extension Terminal {
  /// Asks the operator to confirm the start of a new recovery epoch (the cluster's generation after
  /// a disaster recovery). Throws if the operator does not confirm.
  static func confirm(epoch: UInt64, _ prompt: String? = nil) throws(CommandFailure) {
    guard isInteractive else {
      throw CommandFailure(
        "cannot prompt without a terminal: review the plan, then repeat with --yes; nothing was "
          + "changed",
        status: .usage)
    }
    let start = prompt.map { $0 + " " } ?? ""
    try requireConfirmation("\n\(start)This starts recovery epoch \(epoch).", toType: "\(epoch)")
  }
}
