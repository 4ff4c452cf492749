internal import ArgumentParser
internal import Certificates
internal import FoundationEssentials
internal import Glibc
internal import KeyValueClient
internal import LinuxNetwork
internal import NetworkTypes
internal import RaftTypes

/// From an installed package to a node that serves.
struct SetupCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "setup", abstract: "Makes this machine a node of a cluster, new or running.",
    discussion: """
      As root, once on each machine: kvctl setup --host 10.0.0.1 on the first, which prints the \
      lines for the next ones. Writes the node's number, directory and addresses into its \
      configuration and starts its service. A new cluster is encrypted, and users must sign in. \
      Where a node has data already, nothing is changed.
      """)

  @Option(
    help: ArgumentHelp("This machine's address, as all others reach it.", valueName: "address"))
  var host: String
  @Option(
    help: ArgumentHelp(
      "A node of the cluster to join, or a token of it; without it a new cluster begins.",
      valueName: "address"))
  var join: String?
  @Option(
    help: ArgumentHelp(
      "A free address of this network, which follows the leader; the same on each machine.",
      valueName: "address"))
  var vip: String?
  @Flag(help: "The new cluster encrypts nothing, and answers everybody.")
  var plain = false
  @Option(help: ArgumentHelp("Where clients are answered.", valueName: "port"))
  var clientPort: UInt16 = 7379
  @Option(help: ArgumentHelp("Where the other nodes are answered.", valueName: "port"))
  var peerPort: UInt16 = 7380
  @Option(help: ArgumentHelp("The node's configuration.", valueName: "file"))
  var config = "/etc/quoin/node.yaml"
  @Option(help: ArgumentHelp("The directory that gets the node's data.", valueName: "dir"))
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
    let directory = try LocalCluster.absolute(data)
    try ClusterCreation.finishInterrupted(directory)
    if case .occupied(let full, _) = try ClusterCreation.survey(directory) {
      throw CommandFailure(
        "\(directory) has the data of a node already (\(full.joined(separator: ", "))): let "
          + "node.data in \(config) name it, and start it with 'systemctl start "
          + "\(ServiceManager.unit)'; nothing was changed")
    }
    guard let join else { return try await begin(in: directory) }
    if let token = JoinToken(join) { return try await enter(with: token, in: directory) }
    // What joins is named by where it is: one port is usual.
    let place = Endpoint(join) ?? Endpoint(host: join, port: 7379)
    try await enter(ConnectionOptions.parse(["--endpoints", "\(place)"]), in: directory)
  }

  private func begin(in directory: String) async throws {
    let file = file(1, in: directory)
    let text = try revised(file)
    // The cluster first: a configuration alone would make this machine wait for one.
    try ClusterCreation(
      directory: directory, nodes: [file], authority: plain ? nil : try .made(), isClosed: !plain
    ).run()
    try ClusterCreation.write(text, to: config)
    try await start(file)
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

  /// The token says which node this one becomes. A setup that was interrupted is repeated with
  /// another token for the same number.
  private func enter(with token: JoinToken, in directory: String) async throws {
    // What is wrong here must not cost the token.
    _ = try revised(file(1, in: directory))
    let given = try await Enrollment.redeem(token)
    let file = file(given.node, in: directory)
    let text = try revised(file)
    try given.write(for: file, in: "\(directory)/n\(file.id)")
    try ClusterCreation.write(text, to: config)
    try Dialing.encrypt(asNodeWillIn: "\(directory)/n\(file.id)")
    try await start(file)
    try await admit(file, ConnectionOptions.parse(["--endpoints", token.place]))
  }

  private func enter(_ connection: ConnectionOptions, in directory: String) async throws {
    let members = try await connection.client().members().members
    // A setup that was interrupted is repeated, and the node keeps the number that it began with.
    let own = members.first { $0.clientAddress == "\(client)" }
    let next = (members.map(\.id.number).max() ?? 0) + 1
    let file = file(own?.id.number ?? next, in: directory)
    try ClusterCreation.write(try revised(file), to: config)
    try await start(file)
    try await admit(file, connection)
  }

  private func admit(_ file: NodeFile, _ connection: ConnectionOptions) async throws {
    try await waitForAnswer(at: file.client)
    try await Admission(
      node: NodeID(file.id),
      addresses: MemberAddresses.parse(["--peer", "\(file.peer)", "--client", "\(file.client)"]),
      aim: .voter
    ).run(connection, WaitingOptions.parse([]), .simple)
  }

  private var client: Endpoint { Endpoint(host: host, port: clientPort) }

  private func file(_ id: UInt64, in directory: String) -> NodeFile {
    NodeFile(
      id: id, data: "\(directory)/n\(id)", client: client,
      peer: Endpoint(host: host, port: peerPort), virtualAddress: nil)
  }

  private func revised(_ file: NodeFile) throws(CommandFailure) -> String {
    guard access(config, F_OK) == 0 else {
      throw CommandFailure(
        "there is no \(config): install the package, or copy its node.yaml there", status: .usage)
    }
    var input = try TextInput(config)
    let text = String(decoding: try input.readAll(limit: 64 << 10), as: UTF8.self)
    guard let revised = file.revised(text) else {
      throw CommandFailure(
        "\(config) needs a line each for node.id, node.data, listen.client and listen.peer: add "
          + "what is missing, with any value; nothing was changed", status: .usage)
    }
    return revised + (try addressSection(beside: revised))
  }

  /// What `--vip` adds to a configuration.
  private func addressSection(beside text: String) throws(CommandFailure) -> String {
    guard let vip else { return "" }
    guard let address = IPAddress(vip), address != IPAddress(host),
      let interface = HostInterface.reaching(address)
    else {
      throw CommandFailure(
        "--vip must be a free address in one of this machine's networks, without port or length; "
          + "nothing was changed", status: .usage)
    }
    let section = """

      vip:
        mode: interface
        address: "\(address)"
        interface: "\(interface)"

      """
    if text.hasSuffix(section) { return "" }
    guard !text.split(whereSeparator: \.isNewline).contains(where: { $0.hasPrefix("vip:") }) else {
      throw CommandFailure(
        "\(config) has a section vip already: leave --vip out; nothing was changed", status: .usage)
    }
    return section
  }

  private func start(_ file: NodeFile) async throws {
    if ServiceManager.isPresent { return try await ServiceManager.startNode() }
    Terminal.complain("no systemd runs here: start the node with  kvnode --config \(config)")
  }

  private func waitForAnswer(at place: Endpoint) async throws(CommandFailure) {
    let client = KeyValueClient(ClientConfiguration(toward: [place], deadline: .seconds(1)))
    defer { client.close() }
    let end = ContinuousClock.now + ClusterStart.patience
    while (try? await client.node()) == nil {
      guard ContinuousClock.now < end else {
        throw CommandFailure(
          "the node does not answer at \(place): see journalctl -u \(ServiceManager.unit), and "
            + "repeat the command", status: .unavailable)
      }
      try? await Task.sleep(for: .milliseconds(100))
    }
  }

  private func say(_ lines: [String]) throws {
    var printer = Printer()
    for line in lines { try printer.line(line) }
    try printer.flush()
  }
}
