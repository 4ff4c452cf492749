internal import ArgumentParser
internal import CBuildInfo
internal import CCrashReport
import ClusterAdmin
internal import Glibc

/// The command-line client and admin tool for Quoin clusters.
@main
struct Kvctl: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "kvctl", abstract: "Command-line client and admin tool for Quoin clusters.",
    discussion: """
      Keys are byte strings. In key arguments and in tables, a backslash starts an escape: \\\\ \
      \\t \\n \\r, or \\xHH for any byte. Values are normally read and printed verbatim. The \
      commands ls, load and watch, and all tables, use these escapes for values too.

      A command's options can also precede it: kvctl --endpoints host:port status. A node ID can \
      be written as 3 or n3.

      Exit status: 0 success, 1 failure, 2 usage error, 3 not found or comparison failed, 4 \
      cluster unavailable.
      """,
    version: "kvctl " + String(cString: build_version()),
    groupedSubcommands: [
      CommandGroup(
        name: "Key-value",
        subcommands: [
          PutCommand.self, GetCommand.self, EditCommand.self, DelCommand.self, LsCommand.self,
          TxnCommand.self, CasCommand.self, AddCommand.self, WatchCommand.self,
        ]),
      CommandGroup(
        name: "Coordination",
        subcommands: [LeaseCommand.self, LockCommand.self, ElectCommand.self, LocksCommand.self]),
      CommandGroup(
        name: "History",
        subcommands: [
          HistoryCommand.self, DiffCommand.self, RevertCommand.self, CompactCommand.self,
        ]),
      CommandGroup(name: "Usage", subcommands: [UsageCommand.self, QuotaCommand.self]),
      CommandGroup(
        name: "Bulk data",
        subcommands: [LoadCommand.self, ExportCommand.self, ImportCommand.self]),
      CommandGroup(
        name: "Cluster",
        subcommands: [
          SetupCommand.self, StatusCommand.self, DoctorCommand.self, TopCommand.self,
          MemberCommand.self,
          LeaderCommand.self, NodeCommand.self, ClusterCommand.self, ApplyCommand.self,
          DumpCommand.self,
        ]),
      CommandGroup(
        name: "Virtual IP",
        subcommands: [
          VIPCommand.self, AddressCommand.self, BalancerCommand.self, EndpointsCommand.self,
        ]),
      CommandGroup(
        name: "Authentication",
        subcommands: [
          AuthCommand.self, LoginCommand.self, LogoutCommand.self, UsersCommand.self,
          RoleCommand.self, ContextCommand.self, CACommand.self,
        ]),
      CommandGroup(
        name: "Backup and recovery",
        subcommands: [
          SnapshotCommand.self, RestoreCommand.self, RecoverCommand.self, SiteCommand.self,
        ]),
      CommandGroup(
        name: "Utility",
        subcommands: [
          BenchCommand.self, WalCommand.self, DebugCommand.self, CompletionCommand.self,
        ]),
    ])

  static func main() async {
    // Handle a closed pipe (`kvctl ls | head`) as EPIPE at the write, rather than as a signal.
    signal(SIGPIPE, SIG_IGN)
    // Likewise, a write beyond `ulimit -f` must fail with EFBIG, which names the cause.
    signal(SIGXFSZ, SIG_IGN)
    let arguments = Array(CommandLine.arguments.dropFirst())
    SecretArguments.hide(in: arguments)
    // A core dump would hold passwords, snapshots or the CA's key.
    if getenv("QUOIN_DEBUG_COREDUMPS").map({ String(cString: $0) }) != "on" { crash_dumps_forbid() }
    LocalNode.shareSavedNames(local: DataDirectoryOptions.defaultData)
    do {
      var command = try parsed(arguments)
      if var command = command as? any AsyncParsableCommand {
        try await command.run()
      } else {
        try command.run()
      }
    } catch {
      ExitHandler.terminate(error)
    }
  }

  /// Parses the arguments, excluding the program name, into a command.
  static func parsed(
    _ arguments: [String],
    syntax: (any ParsableCommand.Type) throws -> CommandSyntax = CommandSyntax.init(of:)
  ) throws -> any ParsableCommand {
    let arguments = try PutArgumentSanitizer.ordered(LeadingOptionReorderer.moved(arguments))
    let path = LeadingOptionReorderer.commands(namedIn: arguments[...], below: Kvctl.self)
    let words = arguments.dropFirst(path.count)
    if let last = path.last, CommandSyntax.needsCheck(words) {
      try syntax(last.configuration.defaultSubcommand ?? last).check(words)
    }
    return try parseAsRoot(arguments)
  }
}
