internal import ArgumentParser
internal import KeyValueClient
internal import PosixStorage
internal import RaftTypes
internal import WriteAheadLog

/// `recover address`: the way out when so many machines have other addresses that nobody can lead.
struct RecoverAddress: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "address",
    abstract: "Tells stopped nodes where the members are now, when there is no leader to tell.",
    discussion: """
      Nothing of the data changes, and nothing is lost. Run it on every machine, for the directory \
      there, with the same --members; set listen.peer and listen.client in each node.yaml; start \
      the nodes. The first leader writes the addresses into the membership. While there is a \
      leader, kvctl member address does the same for one member.
      """)

  @OptionGroup var subject: RecoverCommand.Subject
  @Option(
    help: ArgumentHelp(
      "All members, with their addresses for peers and for clients.",
      valueName: "id=host:port/host:port,…"))
  var members: String

  func run() throws {
    let list = try MemberList(members)
    let moved = MovedMembers(
      list.members.map {
        MemberPlace(
          id: NodeID($0.id), peerAddress: $0.peer.description,
          clientAddress: $0.client.description)
      })
    // All of them are looked at before the first is written.
    let locks = try subject.directories.map(RecoverCommand.lock)
    defer { withExtendedLifetime(locks) {} }
    let nodes = try subject.directories.map { try Self.node(of: $0, in: list) }
    for directory in subject.directories {
      do throws(LogFault) {
        try moved.write(PosixFileSystem(root: directory))
      } catch {
        throw CommandFailure("\(directory): \(error); repeat the command")
      }
    }
    var printer = Printer()
    for (directory, node) in zip(subject.directories, nodes) {
      try printer.line("\(directory): node \(node.id) knows where the members are")
      try printer.line(
        """
        next       listen.peer \(node.peer), listen.client \(node.client) in its node.yaml; then \
        start it
        """)
    }
    try printer.flush()
  }

  private static func node(
    of directory: String, in list: MemberList
  ) throws(CommandFailure) -> MemberList.Member {
    let id = try PreparedEpoch.Place(reading: directory).node.number
    guard let member = list.members.first(where: { $0.id == id }) else {
      throw CommandFailure(
        """
        \(directory) is node \(id), which is not among --members: name all members, the unmoved too
        """,
        status: .usage)
    }
    return member
  }
}
