internal import ArgumentParser
internal import CProcess
internal import Glibc

/// The command line of a Quoin cluster.
@main
struct Kvctl: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "kvctl",
    abstract: "Reads, writes and looks after a Quoin cluster.",
    discussion: """
      Keys are bytes. On the command line and in tables a backslash begins an escape: \\\\ \\t \\n \
      \\r and \\xHH for any byte. Values are taken and printed as they are, except by ls, load and \
      tables, which escape them in the same way.

      Options that a command takes may stand before it too: kvctl --endpoints host:port status.

      Exit status: 0 done, 1 failed, 2 wrong usage, 3 not found or comparison failed, 4 cluster \
      not available.
      """,
    version: "kvctl " + String(cString: process_version()),
    subcommands: [
      PutCommand.self, GetCommand.self, DelCommand.self, LsCommand.self, TxnCommand.self,
      CasCommand.self, AddCommand.self, StatusCommand.self, MemberCommand.self, LeaderCommand.self,
      SnapshotCommand.self, WalCommand.self, RecoverCommand.self, CompactCommand.self,
      LoadCommand.self, BenchCommand.self, VipCommand.self, AddressCommand.self,
      EndpointsCommand.self, NodeCommand.self, SetupCommand.self, ClusterCommand.self,
      WatchCommand.self, LeaseCommand.self, LockCommand.self, ElectCommand.self,
      HistoryCommand.self, RevertCommand.self, ExportCommand.self, ImportCommand.self,
      RestoreCommand.self,
      TopCommand.self, DebugCommand.self,
      AuthCommand.self, UsersCommand.self, RoleCommand.self, LoginCommand.self, LogoutCommand.self,
      CompletionCommand.self,
    ])

  static func main() async {
    // A reader that went away (kvctl ls | head) is seen as EPIPE where it is written to.
    signal(SIGPIPE, SIG_IGN)
    do {
      var command = try parsed(Array(CommandLine.arguments.dropFirst()))
      if var command = command as? any AsyncParsableCommand {
        try await command.run()
      } else {
        try command.run()
      }
    } catch {
      Departure.leave(error)
    }
  }

  /// The command that the arguments, without the program's name, ask for.
  static func parsed(_ arguments: [String]) throws -> any ParsableCommand {
    try parseAsRoot(ValueWords.ordered(LeadingOptions.moved(arguments)))
  }
}
