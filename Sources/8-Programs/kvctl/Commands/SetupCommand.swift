internal import ArgumentParser
internal import Certificates
internal import ClusterAdmin
internal import ClusterBootstrap
internal import FoundationEssentials
internal import KeyValueClient
internal import NetworkTypes
internal import NodeConfig

/// From an installed package to a node that serves.
struct SetupCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "setup", abstract: "Set up this machine to create or join a cluster.",
    discussion: """
      Run this as root, once on each machine. It writes the node's ID, data directory and \
      addresses to the configuration file and starts the service. The first machine prints the \
      commands for the others. A new cluster has TLS and authentication enabled. If the node \
      already has data, nothing is changed.

      Examples:
        kvctl setup --host 10.0.0.1 --vip 10.0.0.100
        kvctl setup --host 10.0.0.2 --vip 10.0.0.100 --join TOKEN
      """)

  @Option(help: ArgumentHelp("Address at which others reach this machine.", valueName: "address"))
  var host: String
  @Option(
    help: ArgumentHelp(
      "Join token or, for a cluster without TLS, a member's address. Omit to create a cluster.",
      valueName: "address"))
  var join: String?
  @Option(
    help: ArgumentHelp(
      """
      Virtual IP (VIP) that follows the leader: an unused address in this subnet, the same on \
      every machine.
      """,
      valueName: "address"))
  var vip: String?
  @Flag(help: "Create the cluster without TLS or authentication.")
  var plain = false
  @Option(help: ArgumentHelp("Port for client connections.", valueName: "port"))
  var clientPort: UInt16 = 7379
  @Option(help: ArgumentHelp("Port for peer connections.", valueName: "port"))
  var peerPort: UInt16 = 7380
  @Option(help: ArgumentHelp("Node configuration file.", valueName: "file"))
  var config = "/etc/quoin/node.yaml"
  @Option(help: ArgumentHelp("Parent directory of the node's data directory.", valueName: "dir"))
  var data = "/var/lib/quoin"

  func validate() throws {
    guard clientPort > 0, peerPort > 0, clientPort != peerPort else {
      throw ValidationError("--client-port and --peer-port must be two ports from 1 on.")
    }
    guard Endpoint("\(client)") != nil, Endpoint(host) == nil else {
      throw ValidationError("--host is an address or a name, without a port.")
    }
    guard !plain || join == nil else {
      throw ValidationError("--plain is for a new cluster: one that is joined encrypts or not.")
    }
  }

  func run() async throws {
    let setup = try MachineSetup(
      configuration: config, data: data, client: client,
      peer: HostPort(host: host, port: peerPort), vip: vip)
    guard let join else { return try await create(setup) }
    if let token = JoinToken(join) {
      let file = try await setup.prepareJoin(with: token)
      try Dialing.encrypt(asNodeWillIn: "\(setup.directory)/n\(file.id)")
      return try await admit(file, setup, ConnectionOptions.parse(["--endpoints", token.place]))
    }
    let member = Endpoint(join) ?? Endpoint(host: join, port: 7379)
    let connection = try ConnectionOptions.parse(["--endpoints", "\(member)"])
    try await admit(setup.prepareJoin(through: connection.client()), setup, connection)
  }

  private func create(_ setup: MachineSetup) async throws {
    let directory = setup.directory
    try setup.createCluster(isSecure: !plain)
    try await setup.startService(monitor: TerminalMonitor())
    let folder = CertificateFolder(in: "\(directory)/n1")
    let entries =
      try plain
      ? ["\(client)"] : [2, 3].map { try folder.makeToken(for: $0, at: "\(client)", Date()).text }
    let command = "  kvctl setup --host ADDRESS" + (vip.map { " --vip \($0)" } ?? "")
    try say(["this machine is node 1 of a new cluster"] + RootPassword(in: directory).hint)
    try say(["on the next machines:"] + entries.map { "\(command) --join \($0)" })
    guard !plain else { return }
    try say(["each works once, within an hour; kvctl member token --data \(directory) makes more"])
  }

  private func admit(
    _ file: NodeFile, _ setup: MachineSetup, _ connection: ConnectionOptions
  ) async throws {
    try await setup.startService(monitor: TerminalMonitor())
    try await setup.waitForResponse()
    try await Admission.admit(file, connection)
  }

  private var client: HostPort { HostPort(host: host, port: clientPort) }

  private func say(_ lines: [String]) throws {
    try Printer.print(lines)
  }
}
