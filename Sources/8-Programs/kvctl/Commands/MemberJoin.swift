internal import ArgumentParser
internal import CProcess
internal import Certificates
internal import ClusterAdmin
internal import ClusterBootstrap
internal import KeyValueClient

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
    let directory = try Paths.absolute(place.data)
    let node = try await Enrollment.prepareNode(
      in: directory, with: token, from: issuer, host: host, ports: (clientPort, peerPort))
    try Dialing.encrypt(asNodeWillIn: node.data)
    var start = ClusterStart(try LocalCluster(directory: directory), kvnode: program)
    try await start.start([node])
    do {
      try await start.waitUntilWaiting(node)
      try await Admission.admit(node.file, ConnectionOptions.parse(["--endpoints", "\(issuer)"]))
    } catch {
      await start.undo()
      throw error
    }
    if !detach { try await start.stayInForeground(of: place.data) }
  }
}
