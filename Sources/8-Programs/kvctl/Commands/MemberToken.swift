internal import ArgumentParser
internal import Certificates
internal import ClusterAdmin
internal import FoundationEssentials
internal import KeyValueClient
internal import RaftTypes

struct MemberToken: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "token", abstract: "Lets one more machine into an encrypted cluster.",
    discussion: """
      To be run on a machine of the cluster, by whoever may read its node's data. Prints the line \
      for the new machine: it works once, within an hour.
      """)

  @OptionGroup var place: ClusterDirectory
  @Option(help: "The number of the new node, or of a member that lost its disk; default: the next.")
  var node: UInt64?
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
    let number = node ?? (taken.max() ?? 0) + 1
    let token = try own.folder.makeToken(for: number, at: "\(place)", Date())
    try Printer.print("kvnode join \(token.text)")
  }
}

extension [MembershipAnswer.Member] {
  fileprivate subscript(id: UInt64) -> MembershipAnswer.Member? { first { $0.id == NodeID(id) } }
}
