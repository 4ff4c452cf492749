internal import ArgumentParser
internal import ClusterAdmin
internal import KeyValueClient
internal import RaftTypes

struct MemberAdd: AsyncParsableCommand {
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

  @Argument(help: "ID of the new node.") var id: NodeText
  @OptionGroup var addresses: MemberAddresses
  @Flag(help: "Keep the node as a learner (non-voting replica).") var learner = false
  @Option(help: ArgumentHelp("ID of a voter that the new node replaces.", valueName: "id"))
  var replace: NodeText?
  @OptionGroup var waiting: WaitingOptions
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func validate() throws {
    guard !learner || replace == nil else {
      throw ValidationError("--learner and --replace are mutually exclusive.")
    }
  }

  func run() async throws {
    let usual: MemberAim = learner ? .learner : .voter
    let aim = replace.map { MemberAim.replacement(of: NodeID($0.number)) } ?? usual
    try await Admission(
      node: NodeID(id.number), peer: addresses.peer, client: addresses.client, aim: aim
    ).run(connection, waiting, output.format, dialer: Dialer())
  }
}

struct MemberReplace: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "replace", abstract: "Replace a voter with a new node.",
    discussion: """
      Same as kvctl member add NEW --replace OLD. The new node is promoted and the old one removed \
      in a single membership change.

      Examples:
        kvctl member replace 2 4 --peer 10.0.0.4:7380 --client 10.0.0.4:7379
      """)

  @Argument(help: "ID of the voter to remove.") var old: NodeText
  @Argument(help: "ID of the new node.") var new: NodeText
  @OptionGroup var addresses: MemberAddresses
  @OptionGroup var waiting: WaitingOptions
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    try await Admission(
      node: NodeID(new.number), peer: addresses.peer, client: addresses.client,
      aim: .replacement(of: NodeID(old.number))
    ).run(connection, waiting, output.format, dialer: Dialer())
  }
}

/// Where a new member listens, as the others reach it.
struct MemberAddresses: ParsableArguments {
  @Option(
    help: ArgumentHelp("Address at which other members reach the node.", valueName: "host:port"))
  var peer: String
  @Option(help: ArgumentHelp("Address at which clients reach the node.", valueName: "host:port"))
  var client: String
}
