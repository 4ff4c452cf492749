internal import ArgumentParser
internal import ClusterAdmin
internal import JSONText

/// Updates member addresses offline, when so many have changed that no leader can be elected.
struct RecoverAddressCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "address", abstract: "Update member addresses offline, when there is no leader.",
    discussion: """
      Use this when so many addresses changed that no leader can be elected. No data is changed \
      or lost.

      On every machine, stop the node and run this command on its data directory. Use the same \
      --members everywhere. Then set listen.peer and listen.client in node.yaml, and start the \
      node.

      The first leader commits the new addresses. If the cluster has a leader, use kvctl member \
      address instead.

      Examples:
        kvctl recover address /var/lib/quoin/n1 \\
          --members 1=10.1.0.1:7380/10.1.0.1:7379,2=10.1.0.2:7380/10.1.0.2:7379
      """)

  @OptionGroup var subject: RecoverCommand.DirectoryArguments
  @Option(
    help: ArgumentHelp(
      "All members, as ID=PEER_ADDRESS/CLIENT_ADDRESS.",
      valueName: "id=host:port/host:port,…"))
  var members: String
  @Flag(help: "Confirm that each holder of a pinned address keeps its host, or that host is off.")
  var yes = false
  @OptionGroup var output: OutputOptions

  func run() throws {
    let nodes = try OfflineNodeOperations.relocate(
      subject.directories, to: MemberList(members), confirmPins: yes ? nil : { try confirm($0) })
    for (directory, node) in zip(subject.directories, nodes) {
      try output.note([
        "\(directory): updated the member addresses of node \(node.id)",
        """
        next       set listen.peer to \(node.peer) and listen.client to \(node.client) in \
        node.yaml (behind NAT: node.name), check vip.address and addresses.networks, then start \
        the node
        """,
      ])
    }
    try output.print { $0.member("directories", subject.directories) }
  }

  private func confirm(_ pins: [String]) throws(CommandFailure) {
    let promise =
      pins.joined(separator: "; ") + ". A pin stays on its host, so each holder must keep its "
      + "host, or that host must be off; otherwise two hosts may serve the address."
    guard Terminal.isInteractive else {
      throw CommandFailure(
        "\(promise) Confirm this with --yes; nothing was changed", status: .usage)
    }
    try Terminal.requireConfirmation(promise, toType: "yes")
  }
}
