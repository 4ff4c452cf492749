internal import ArgumentParser
internal import ClusterAdmin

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
    let nodes = try StoppedNodes.relocate(subject.directories, to: MemberList(members))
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
}
