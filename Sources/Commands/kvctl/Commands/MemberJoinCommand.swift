internal import ArgumentParser
internal import CProcess
internal import Certificates
internal import ClusterAdmin
internal import ClusterBootstrap
internal import KeyValueClient

struct MemberJoinCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "join", abstract: "Join this machine to a TLS cluster, using a token.",
    discussion: """
      Same as kvnode join. Get the token from kvctl cluster init --machine or kvctl member token. \
      Without --detach, runs the node in the foreground until Ctrl-C. Restart it with kvnode \
      --config DIR/nK/node.yaml. With the Debian package, use kvctl setup --join instead.

      The node does not inherit the cluster's VIP, which is therefore down while this node leads. \
      Copy the vip section from a member's node.yaml, and restart the node.

      Examples:
        kvctl member join TOKEN --host 10.0.0.4 --detach
      """)

  @Argument(help: "Join token, or - to read it from standard input.") var token: String
  @OptionGroup var dataDirectory: DataDirectoryOptions
  @Option(
    help: ArgumentHelp(
      """
      Address at which others reach this machine. Default: the local address of the route to the \
      cluster.
      """,
      valueName: "address"))
  var host: String?
  @Option(help: ArgumentHelp("Port for client connections.", valueName: "port"))
  var clientPort: UInt16 = 7379
  @Option(help: ArgumentHelp("Port for peer connections.", valueName: "port"))
  var peerPort: UInt16 = 7380
  @Flag(help: "Return once the node is a member, and leave it running.")
  var detach = false
  @Option(
    help: ArgumentHelp(
      "Path to the kvnode binary. Default: next to kvctl, then in PATH.", valueName: "path"))
  var kvnode: String?
  @OptionGroup var output: OutputOptions

  func validate() throws {
    guard clientPort > 0, peerPort > 0, clientPort != peerPort else {
      throw ValidationError("--client-port and --peer-port must be two different, nonzero ports.")
    }
  }

  func run() async throws {
    let dialer = Dialer()
    let program = try kvnode ?? ProgramLocator.find("kvnode")
    guard let token = JoinToken(try SecretArguments.joinToken(token)),
      let issuer = Endpoint(token.endpoint)
    else {
      throw CommandFailure(
        "the token is invalid; paste the entire token that kvctl member token printed",
        status: .usage
      )
    }
    InterruptSignal.watch()
    process_ignore_reload_signals()
    let directory = try Paths.absolute(dataDirectory.data)
    let node = try await NodeEnrollment.prepareNode(
      in: directory, with: token, from: issuer, host: host, ports: (clientPort, peerPort),
      dialer: dialer)
    try dialer.encrypt(asStartingNodeIn: node.data)
    var launcher = ClusterLauncher(
      try LocalCluster(directory: directory), kvnode: program, dialer: dialer)
    try await launcher.start([node])
    do {
      try await launcher.waitUntilResponding(node)
      try await MemberAdmission.admit(
        node.file, ConnectionOptions.parse(["--endpoints", "\(issuer)"]), output.format,
        dialer: dialer)
    } catch {
      await launcher.undo()
      throw error
    }
    if !detach { try await launcher.stayInForeground(of: dataDirectory.data) }
  }
}
