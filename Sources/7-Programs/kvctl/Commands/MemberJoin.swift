internal import ArgumentParser
internal import CProcess
internal import Certificates
internal import KeyValueClient
internal import RaftTypes

struct MemberJoin: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "join", abstract: "Makes this machine a member of an encrypted cluster.",
    discussion: """
      The same as kvnode join. The token comes from kvctl cluster init or kvctl member token. \
      Stays in the foreground until Ctrl-C; --detach returns once the node is a member. Start it \
      again with kvnode --config DIR/nK/node.yaml.
      """)

  @Argument(help: "What lets this machine in.") var token: String
  @OptionGroup var place: ClusterDirectory
  @Option(
    help: ArgumentHelp(
      "This machine's address, as all others reach it; default: the one that leads to the cluster.",
      valueName: "address"))
  var host: String?
  @Option(help: ArgumentHelp("Where clients are answered.", valueName: "port"))
  var clientPort: UInt16 = 7379
  @Option(help: ArgumentHelp("Where the other members are answered.", valueName: "port"))
  var peerPort: UInt16 = 7380
  @Flag(help: "Return once the node is a member.")
  var detach = false
  @Option(
    help: ArgumentHelp(
      "The kvnode program; default: beside kvctl, else in PATH.", valueName: "path"))
  var kvnode: String?

  func validate() throws {
    guard clientPort > 0, peerPort > 0, clientPort != peerPort else {
      throw ValidationError("--client-port and --peer-port must be two ports from 1 on.")
    }
  }

  func run() async throws {
    let program = try kvnode ?? Executable.find("kvnode")
    guard let token = JoinToken(token), let issuer = Endpoint(token.place) else {
      throw CommandFailure(
        "this is no token: paste the whole line that kvctl member token printed", status: .usage)
    }
    Interruption.watch()
    process_ignore_reload_signals()
    let directory = try LocalCluster.absolute(place.data)
    let node = try await enter(directory, token, issuer)
    try Dialing.encrypt(asNodeWillIn: node.data)
    var start = ClusterStart(try LocalCluster(directory: directory), kvnode: program)
    try await start.start([node])
    let file = node.file
    do {
      try await start.waitUntilWaiting(node)
      try await Admission(
        node: NodeID(file.id),
        addresses: MemberAddresses.parse(["--peer", "\(file.peer)", "--client", "\(file.client)"]),
        aim: .voter
      ).run(
        ConnectionOptions.parse(["--endpoints", "\(issuer)"]), WaitingOptions.parse([]), .simple)
    } catch {
      await start.undo()
      throw error
    }
    if !detach { try await start.stayInForeground(of: place.data) }
  }

  /// The node's directory, with its configuration and certificates. One that was made by the same
  /// token is used again: the token itself is good for one use.
  private func enter(
    _ directory: String, _ token: JoinToken, _ issuer: Endpoint
  ) async throws -> LocalCluster.Node {
    for node in try LocalCluster(directory: directory).nodes {
      guard try CertificateFolder(in: node.data).authority()?.fingerprint == token.fingerprint
      else {
        continue
      }
      return node
    }
    let host: String
    if let named = self.host { host = named } else { host = try await OwnAddress.toward(issuer) }
    try refuseTaken(directory)
    let given = try await Enrollment.redeem(token)
    let path = "\(directory)/n\(given.node)"
    let file = NodeFile(given.node, on: host, clientPort: clientPort, peerPort: peerPort)
    try given.write(for: file, in: path)
    try ClusterCreation.write(file.text, to: "\(path)/\(NodeFile.name)")
    return try LocalCluster(directory: directory).node(given.node)
  }

  private func refuseTaken(_ directory: String) throws(CommandFailure) {
    guard try LocalNode.all(in: directory).isEmpty else {
      throw CommandFailure(
        "\(directory) holds a node of another cluster: name another directory with --data; the "
          + "token was not used")
    }
  }
}
