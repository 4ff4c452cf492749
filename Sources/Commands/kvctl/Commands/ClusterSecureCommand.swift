internal import ArgumentParser
internal import Certificates
internal import ClientProtocol
internal import ClusterAdmin
internal import FoundationEssentials
internal import JSONText
internal import KeyValueClient
internal import RaftTypes

struct ClusterSecureCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "secure", abstract: "Enable TLS on a running cluster.",
    discussion: """
      Enabling TLS needs no restart and causes no downtime. If all nodes are on this machine, one \
      run is enough.

      With several machines, run this on one of them. It prints a command to run on each other \
      machine. Finally, run kvctl cluster secure --finish on every machine to disable plaintext.

      Until --finish, nodes accept both TLS and plaintext, so clients can migrate one at a time. \
      Clients need https:// endpoints and the CA certificate.

      Examples:
        kvctl cluster secure
        kvctl cluster secure --finish
      """)

  @Argument(help: "Token printed by the first machine, or - to read it from standard input.")
  var token: String?
  @OptionGroup var dataDirectory: DataDirectoryOptions
  @Flag(help: "Stop accepting plaintext connections.") var finish = false
  @Flag(help: "Require TLS between peers, but keep accepting plaintext clients.")
  var keepPlainClients = false
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    let dialer = Dialer()
    let token = try token.map(SecretArguments.joinToken)
    let nodes = try LocalNode.all(in: dataDirectory.memberDirectory)
    guard !nodes.isEmpty else {
      throw CommandFailure(
        "no node data in \(dataDirectory.data); specify the data directory with --data",
        status: .usage)
    }
    let finalModes = TLSModes(clients: keepPlainClients ? .both : .on, members: .on)
    let rollout = TLSRollout(nodes, monitor: TerminalProgressMonitor(), dialer: dialer)
    let members: [MembershipResponse.Member]
    do { members = try await self.members(nodes, dialer: dialer) } catch let error as ClientError
      where error.code == .unauthenticated && !finish && !dialer.isEncrypted
    {
      // No credentials were given. Set up TLS first, which needs only write access to the data
      // directory, then retry with a root client certificate issued by the CA.
      try await rollout.begin(token: token)
      members = try await self.members(nodes, dialer: dialer)
    }
    let others = members.filter { member in !nodes.contains { NodeID($0.id) == member.id } }
    if finish {
      try await rollout.checkAreReady(others)
    } else {
      try await rollout.begin(token: token)
      guard others.isEmpty else { return try printNextSteps(others, from: nodes[0], in: members) }
    }
    try await rollout.waitForPeerConnections()
    try await rollout.finish(with: finalModes)
    try printLines(
      isFinished: true,
      [
        "TLS is enabled",
        "clients need https:// and the CA certificate \(nodes[0].certificateDirectory.caFile); "
          + "kvctl on this machine finds it automatically",
      ])
  }

  private func members(_ nodes: [LocalNode], dialer: Dialer) async throws
    -> [MembershipResponse.Member]
  {
    let client: KeyValueClient
    if let own = nodes.lazy.compactMap(\.client).first, connection.endpoints == nil {
      dialer.encrypt(asRunningNodeIn: nodes[0].data)
      let endpoints = try connection.access.resolve("http://\(own)", dialer: dialer)
      client = KeyValueClient(
        ClientConfiguration(
          toward: endpoints, deadline: connection.timeout.duration, dialer: dialer))
    } else {
      client = try connection.client(dialer: dialer)
    }
    return try await client.members().members
  }

  private func printNextSteps(
    _ others: [MembershipResponse.Member], from node: LocalNode,
    in members: [MembershipResponse.Member]
  ) throws {
    guard token == nil else {
      return try printLines([
        "this machine is ready; when all machines are ready, run kvctl cluster secure "
          + "--finish on each"
      ])
    }
    guard let address = members.first(where: { $0.id == NodeID(node.id) })?.clientAddress else {
      throw CommandFailure(
        """
        node \(node.id) is not a member of its cluster; run this command on a current member \
        (see kvctl member ls)
        """
      )
    }
    let tokens = try others.map {
      try node.certificateDirectory.makeToken(for: $0.id.number, at: address, Date())
    }
    try printLines(
      tokens: tokens.map(\.text),
      ["this machine is ready. Within an hour, run one of these on each other machine:", ""]
        + tokens.map { "  kvctl cluster secure \($0.text)" }
        + ["", "then run this on every machine: kvctl cluster secure --finish"])
  }

  private func printLines(isFinished: Bool = false, tokens: [String] = [], _ lines: [String]) throws
  {
    try output.print(lines) {
      $0.member("finished", isFinished)
      $0.member("tokens", tokens)
    }
  }
}
