internal import ArgumentParser
internal import Certificates
internal import ClusterAdmin
internal import FoundationEssentials
internal import JSONText
internal import KeyValueClient
internal import RaftTypes

struct MemberTokenCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "token", abstract: "Create a join token for a new member of a TLS cluster.",
    discussion: """
      Run this as root on a member's machine. Prints the command for the new machine. A token can \
      be used once and expires after one hour. To replace a dead machine, specify its ID with \
      --node.

      Examples:
        kvctl member token
        kvctl member token --node 2
      """)

  @OptionGroup var dataDirectory: DataDirectoryOptions
  @Option(help: "ID of the new node, or of a member that lost its disk. Default: the next ID.")
  var node: NodeIDArgument?
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    let dialer = Dialer()
    let own = try LocalNode.withCA(in: dataDirectory.memberDirectory)
    try dialer.encrypt(asStartingNodeIn: own.data)
    guard dialer.isEncrypted else {
      throw CommandFailure(
        "join tokens require TLS on the client port; enable it with kvctl cluster secure")
    }
    let client =
      try own.client == nil
      ? connection.client(dialer: dialer)
      : own.adminClient(within: connection.timeout.duration, dialer: dialer)
    let members = try await client.members().members
    guard let address = members.first(where: { $0.id == NodeID(own.id) })?.clientAddress else {
      throw CommandFailure(
        """
        node \(own.id) is not a member of its cluster; run this command on a current member \
        (see kvctl member ls)
        """
      )
    }
    let taken = try members.map(\.id.number) + own.certificateDirectory.pendingNodeIDs(at: Date())
    let number = node?.number ?? (taken.max() ?? 0) + 1
    let token = try own.certificateDirectory.makeToken(for: number, at: address, Date())
    let command = (own.isInstalled ? "kvctl setup --join " : "kvnode join ") + token.text
    // Ignore a failure: the standby flags are only a hint, and `kvctl setup --join` prints it too.
    let flags = try? await StandbyRequirements(of: NodeID(number), in: client)
      .flags(beyond: .init(newMachineBeside: Endpoint(address)?.host ?? ""))
    let json = JSONWriter.object {
      $0.member("node", number)
      $0.member("token", token.text)
      $0.member("command", command)
      if let flags { $0.member("standby_flags", flags) }
    }
    try Printer.print(as: output.format, json: json, [command])
    guard own.isInstalled, output.format != .json, let flags, !flags.isEmpty else { return }
    Terminal.printError(
      "for a witness, add --witness; for a standby, add \(flags.joined(separator: " "))")
  }
}
