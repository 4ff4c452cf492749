package import AdminSupport
package import Certificates
internal import ClusterBootstrap
internal import Glibc
package import KeyValueClient
internal import LinuxNetwork
package import NetworkTypes
package import NodeConfig

/// Turns an installed package into a node: writes its configuration and data, and starts its
/// service. An interrupted setup may be repeated.
package struct MachineSetup {
  /// Holds the node's data directory, nK. Absolute.
  package let directory: String
  private let config: String
  private let client: HostPort
  private let peer: HostPort
  private let vip: String?

  /// Throws if `data` already holds a node.
  /// - Parameter configuration: the path of an existing node.yaml.
  package init(
    configuration: String, data: String, client: HostPort, peer: HostPort, vip: String?
  ) throws(CommandFailure) {
    directory = try Paths.absolute(data)
    config = configuration
    self.client = client
    self.peer = peer
    self.vip = vip
    try ClusterCreation.finishInterrupted(directory)
    if case .occupied(let full, _) = try ClusterCreation.survey(directory) {
      throw CommandFailure(
        "\(directory) has the data of a node already (\(full.joined(separator: ", "))): let "
          + "node.data in \(config) name it, and start it with 'systemctl start "
          + "\(ServiceManager.unit)'; nothing was changed")
    }
  }

  /// Creates a cluster with this machine as node 1.
  /// - Parameter isSecure: enables TLS and authentication.
  package func createCluster(isSecure: Bool) throws(CommandFailure) {
    let file = file(1)
    let text = try revised(file)
    // The cluster first: with a configuration alone, this machine would wait for one.
    try ClusterCreation(
      directory: directory, nodes: [file], authority: isSecure ? try .made() : nil,
      authentication: isSecure ? .generatedPassword : .disabled
    ).run()
    try ClusterCreation.write(text, to: config)
  }

  /// Writes the certificates and the configuration of the node that `token` names. Repeating this
  /// takes another token for the same ID.
  package func prepareJoin(with token: JoinToken) async throws -> NodeFile {
    // An error in the configuration must not use up the token.
    _ = try revised(file(1))
    let given = try await Enrollment.redeem(token)
    let file = file(given.node)
    let text = try revised(file)
    try given.write(for: file, in: "\(directory)/n\(file.id)")
    try ClusterCreation.write(text, to: config)
    return file
  }

  /// Writes the configuration of a new member of a cluster without TLS.
  package func prepareJoin(through cluster: KeyValueClient) async throws -> NodeFile {
    let members = try await cluster.members().members
    // When an interrupted setup is repeated, the node keeps its ID.
    let own = members.first { $0.clientAddress == "\(client)" }
    let next = (members.map(\.id.number).max() ?? 0) + 1
    let file = file(own?.id.number ?? next)
    try ClusterCreation.write(try revised(file), to: config)
    return file
  }

  /// Starts the systemd service, or warns that there is no systemd.
  package func startService(monitor: any ProgressMonitor) async throws {
    if ServiceManager.isPresent { return try await ServiceManager.startNode() }
    monitor.warn("no systemd runs here: start the node with  kvnode --config \(config)")
  }

  /// Waits until the node responds.
  package func waitForResponse() async throws(CommandFailure) {
    let endpoint = Endpoint(self.client)
    let client = Dialing.client(endpoint, within: .seconds(1))
    defer { client.close() }
    let end = ContinuousClock.now + ClusterStart.timeout
    while (try? await client.node()) == nil {
      guard ContinuousClock.now < end else {
        throw CommandFailure(
          "the node does not answer at \(endpoint): see journalctl -u \(ServiceManager.unit), and "
            + "repeat the command", status: .unavailable)
      }
      try? await Task.sleep(for: .milliseconds(100))
    }
  }

  private func file(_ id: UInt64) -> NodeFile {
    NodeFile(id: id, data: "\(directory)/n\(id)", client: client, peer: peer)
  }

  private func revised(_ file: NodeFile) throws(CommandFailure) -> String {
    guard access(config, F_OK) == 0 else {
      throw CommandFailure(
        "there is no \(config): install the package, or copy its node.yaml there", status: .usage)
    }
    guard let revised = file.applied(to: try LocalCluster.configuration(at: config)) else {
      throw CommandFailure(
        "\(config) needs a line each for node.id, node.data, listen.client and listen.peer: add "
          + "what is missing, with any value; nothing was changed", status: .usage)
    }
    let text = revised.text + (try addressSection(beside: revised))
    guard (try? ConfigurationFile(text: text)) != nil else {
      throw CommandFailure(
        "cannot append a vip section to \(config): add it yourself and leave --vip out; nothing "
          + "was changed", status: .usage)
    }
    return text
  }

  /// What `--vip` adds to a configuration.
  private func addressSection(beside file: ConfigurationFile) throws(CommandFailure) -> String {
    guard let vip else { return "" }
    guard let address = IPAddress(vip), address != IPAddress(client.host),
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
    if file.text.hasSuffix(section) { return "" }
    guard !file.hasSection("vip") else {
      throw CommandFailure(
        "\(config) has a section vip already: leave --vip out; nothing was changed", status: .usage)
    }
    return section
  }
}
