internal import ArgumentParser
internal import ClusterAdmin
internal import KeyValueClient
internal import RaftTypes

struct MemberAddCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "add", abstract: "Add a node to the cluster.",
    discussion: """
      First start kvnode with an empty data directory on the new node. kvctl must be able to \
      reach it at the --client address.

      The command waits until the node is a voter. A node that cannot catch up with the leader is \
      removed again.

      To add a machine to a cluster with TLS, use kvctl member token and kvctl setup --join.

      Examples:
        kvctl member add 4 --peer 10.0.0.4:7380 --client 10.0.0.4:7379
        kvctl member add 5 --peer 10.0.0.5:7380 --client 10.0.0.5:7379 --learner
      """)

  @Argument(help: "ID of the new node.") var id: NodeIDArgument
  @OptionGroup var addresses: MemberAddressOptions
  @Flag(help: "Keep the node as a learner (non-voting replica).") var learner = false
  @Option(help: ArgumentHelp("ID of a voter that the new node replaces.", valueName: "id"))
  var replace: NodeIDArgument?
  @OptionGroup var waiting: MembershipWaitOptions
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func validate() throws {
    guard !learner || replace == nil else {
      throw ValidationError("--learner and --replace are mutually exclusive.")
    }
  }

  func run() async throws {
    let defaultRole: MemberTargetRole = learner ? .learner : .voter
    let targetRole =
      replace.map { MemberTargetRole.replacement(of: NodeID($0.number)) } ?? defaultRole
    try await MemberAdmission(
      node: NodeID(id.number), peer: addresses.peer, client: addresses.client,
      targetRole: targetRole
    ).run(connection, waiting, output.format, dialer: Dialer())
  }
}

struct MemberReplaceCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "replace", abstract: "Replace a voter with a new node.",
    discussion: """
      Same as kvctl member add NEW --replace OLD. The new node is promoted and the old one removed \
      in a single membership change.

      Examples:
        kvctl member replace 2 4 --peer 10.0.0.4:7380 --client 10.0.0.4:7379
      """)

  @Argument(help: "ID of the voter to remove.") var old: NodeIDArgument
  @Argument(help: "ID of the new node.") var new: NodeIDArgument
  @OptionGroup var addresses: MemberAddressOptions
  @OptionGroup var waiting: MembershipWaitOptions
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    try await MemberAdmission(
      node: NodeID(new.number), peer: addresses.peer, client: addresses.client,
      targetRole: .replacement(of: NodeID(old.number))
    ).run(connection, waiting, output.format, dialer: Dialer())
  }
}

/// A member's advertised peer and client addresses.
struct MemberAddressOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp("Address at which other members reach the node.", valueName: "host:port"))
  var peer: String
  @Option(help: ArgumentHelp("Address at which clients reach the node.", valueName: "host:port"))
  var client: String
}
