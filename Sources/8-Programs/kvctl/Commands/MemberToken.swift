internal import ArgumentParser
internal import Certificates
internal import ClusterAdmin
internal import FoundationEssentials
internal import KeyValueClient
internal import RaftTypes

struct MemberToken: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "token", abstract: "Create a join token for a new member of a TLS cluster.",
    discussion: """
      Run this on a member's machine, as a user who can read its data directory. Prints a kvnode \
      join command for the new machine; with the Debian package, pass its token to kvctl setup \
      --join. A token can be used once and expires after one hour.

      Examples:
        kvctl member token --data /var/lib/quoin
        kvctl member token --data /var/lib/quoin --node 2
      """)

  @OptionGroup var place: ClusterDirectory
  @Option(help: "ID of the new node, or of a member that lost its disk. Default: the next ID.")
  var node: NodeText?
  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    let own = try LocalNode.withAuthority(in: place.data)
    try Dialing.encrypt(asNodeWillIn: own.data)
    let client =
      try own.client.map {
        KeyValueClient(ClientConfiguration(toward: [$0], deadline: connection.timeout.duration))
      } ?? connection.client()
    let members = try await client.members().members
    guard let place = own.client ?? members[own.id].flatMap({ Endpoint($0.clientAddress) }) else {
      throw CommandFailure("node \(own.id) is no member of its cluster (any more)")
    }
    let taken = try members.map(\.id.number) + own.folder.expected(at: Date())
    let number = node?.number ?? (taken.max() ?? 0) + 1
    let token = try own.folder.makeToken(for: number, at: "\(place)", Date())
    try Printer.print("kvnode join \(token.text)")
  }
}

extension [MembershipAnswer.Member] {
  fileprivate subscript(id: UInt64) -> MembershipAnswer.Member? { first { $0.id == NodeID(id) } }
}
