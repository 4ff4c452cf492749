internal import ArgumentParser
internal import ClusterBootstrap
internal import PosixStorage
internal import WriteAheadLog

struct WalCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "wal", abstract: "Inspect a node's write-ahead log (read-only).",
    subcommands: [Dump.self, Verify.self])

  /// The data directory argument of `wal dump` and `wal verify`.
  struct DirectoryArgument: ParsableArguments {
    @Argument(
      help: ArgumentHelp("Data directory of one node, such as /var/lib/quoin/n1.", valueName: "dir")
    )
    var directory: String

    /// Passes every inspected record to `visit`. Warns if the directory is in use.
    func inspect(_ visit: (LogInspectionResult) -> Void) throws(CommandFailure) {
      if let holder = try LocalCluster.holder(of: directory) {
        Terminal.printError(
          "\(directory) is in use by \(holder); a write in progress may be reported as torn")
      }
      let files = PosixFileSystem(root: directory, access: .readOnly)
      do throws(LogError) {
        try LogInspection(files).run(visit)
      } catch {
        if case .file(.notFound) = error {
          throw CommandFailure(
            "\(directory) is not a node's data directory; specify a directory such as "
              + "/var/lib/quoin/n1")
        }
        throw CommandFailure("\(directory): \(error)")
      }
    }
  }

  struct Dump: ParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Print a node's identity, hard state, snapshots and log entries.",
      discussion: """
        -o json prints one object per line. The "kind" field of each object is identity, ballot \
        (the hard state: term and vote), snapshot, segment, and so on.

        Examples:
          kvctl wal dump /var/lib/quoin/n1
        """)

    @OptionGroup var subject: DirectoryArgument
    @OptionGroup var output: OutputOptions

    func run() throws {
      var printer = Printer()
      var outputError: OutputError?
      try subject.inspect { finding in
        guard outputError == nil else { return }
        do throws(OutputError) {
          for line in finding.dump(as: output.format) { try printer.line(line) }
        } catch {
          outputError = error
        }
      }
      if let outputError { throw outputError }
      try printer.flush()
    }
  }

  struct Verify: ParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Check the log, hard state and snapshots for corruption.",
      discussion: """
        A torn write at the end of the log is not corruption: it was never acknowledged, and is \
        truncated at the next start. Exits with 1 on any other problem.

        Examples:
          kvctl wal verify /var/lib/quoin/n1
        """)

    @OptionGroup var subject: DirectoryArgument
    @OptionGroup var output: OutputOptions

    func run() throws {
      var summary = LogSummary()
      try subject.inspect { summary.count($0) }
      try Printer.print(as: output.format, json: summary.document, summary.lines)
      guard !summary.hasNewerFormat else {
        throw CommandFailure(
          "\(subject.directory) was written by a later release; verify it with that one's kvctl")
      }
      guard summary.problems.isEmpty else {
        throw CommandFailure(
          "\(subject.directory): \(NumberFormat.counted(summary.problems.count, "problem")) found. "
            + "A running node repairs or replaces corrupt records and snapshots. For any other "
            + "problem, if the others have a quorum, move the directory aside and start the node "
            + "to resynchronize it. Without a quorum, keep it for kvctl recover plan")
      }
    }
  }
}
