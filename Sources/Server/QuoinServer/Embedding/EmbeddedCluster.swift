import AdminSupport
import Certificates
import ClusterBootstrap
public import Logging
import NIOConcurrencyHelpers
import NIOPosix
import NetworkTypes
import NodeConfig

/// A whole cluster in this process, on loopback ports: for tests, and for applications that embed
/// their store.
///
/// Its directory is laid out as by `kvctl cluster init`. Several clusters can run in one process.
/// The nodes run until they are stopped, whether or not this object is retained.
public final class EmbeddedCluster: Sendable {
  /// The nodes' client addresses as `host:port`, ordered by node ID.
  public let endpoints: [String]
  /// The PEM file of the CA that signed the nodes' certificates; nil without TLS.
  public let caCertificateFile: String?

  private let cluster: LocalCluster
  private let settings: [String: String]
  private let logger: Logger?
  /// Each node's most recent start or stop task, by node ID. The task returns the running server,
  /// or nil after a stop.
  private let transitions = NIOLockedValueBox<[UInt64: Task<Server?, any Error>]>([:])

  /// Starts the cluster in `directory`, and returns when every node is ready.
  ///
  /// If the directory is empty or missing, a cluster without a virtual IP is created on free ports.
  /// Otherwise the existing one restarts with its data, ports, nodes and users.
  ///
  /// - Parameters:
  ///   - nodes: the size of a new cluster, 1 to 9.
  ///   - rootPassword: enables TLS and authentication for a new cluster, with this password for the
  ///     user `root`. Only its hash is stored. An existing cluster must have TLS, and keeps its
  ///     password.
  ///   - settings: keys of node.yaml for all nodes, such as `"profile"`. They are not stored.
  ///     A node's ID, directory, addresses and certificate cannot be set.
  ///   - logger: gets the metadata `node`. The default is a new logger with the level `log.level`.
  /// - Throws: if a node cannot start, or is not ready within a minute. No node keeps running then.
  public static func start(
    directory: String, nodes: Int = 1, rootPassword: String? = nil,
    settings: [String: String] = [:], logger: Logger? = nil
  ) async throws -> EmbeddedCluster {
    try check(nodes: nodes, rootPassword: rootPassword, settings: settings)
    let (local, ports) = try await NIOThreadPool.singleton.runIfActive {
      try openOrCreate(Paths.absolute(directory), nodes: nodes, rootPassword: rootPassword)
    }
    defer { withExtendedLifetime(ports) {} }
    let cluster = EmbeddedCluster(local, settings: settings, logger: logger)
    guard rootPassword == nil || cluster.caCertificateFile != nil else {
      throw CommandFailure(
        "\(local.directory) contains a cluster without TLS: omit rootPassword, or use an "
          + "empty directory",
        status: .usage)
    }
    do {
      for node in local.nodes { try await cluster.launch(node) }
      for node in local.nodes { try await cluster.waitUntilReady(node) }
    } catch {
      try? await cluster.stop()
      throw error
    }
    return cluster
  }

  /// Restarts a stopped node with its existing data and ports. Does nothing if the node is running.
  ///
  /// Returns once the node is ready. If no majority of the nodes is running, returns as soon as the
  /// node is listening.
  ///
  /// - Parameter node: the node ID, starting at 1.
  public func start(node: Int) async throws {
    let node = try find(node)
    try await launch(node)
    var running = 0
    for other in cluster.nodes where await server(of: other)?.hasStopped == false { running += 1 }
    if running > cluster.nodes.count / 2 { try await waitUntilReady(node) }
  }

  /// Stops one node, as `Server.stop()` does; does nothing if it is stopped.
  ///
  /// - Parameter node: its ID, counted from 1.
  public func stop(node: Int) async throws {
    _ = try await beginStopping(find(node)).value
  }

  /// Stops all nodes. The data stays in the directory.
  ///
  /// - Throws: The first error that any node reported. It is thrown only after all nodes have
  ///   stopped.
  public func stop() async throws {
    let stops = cluster.nodes.map(beginStopping)
    for stop in stops { _ = await stop.result }
    for stop in stops { _ = try await stop.value }
  }

  private init(_ cluster: LocalCluster, settings: [String: String], logger: Logger?) {
    self.cluster = cluster
    self.settings = settings
    self.logger = logger
    endpoints = cluster.nodes.map(\.file.client.description)
    let directories = cluster.nodes.map { CertificateDirectory(in: $0.data) }
    caCertificateFile = directories.first(where: \.hasCA)?.caFile
  }

  private static func check(nodes: Int, rootPassword: String?, settings: [String: String]) throws {
    guard (1...Limits.localNodes).contains(nodes) else {
      throw CommandFailure("nodes is \(nodes): use 1 to \(Limits.localNodes)", status: .usage)
    }
    guard rootPassword != "" else {
      throw CommandFailure("rootPassword is empty: specify a password, or nil", status: .usage)
    }
    let values = try ConfigurationValues(file: nil, settings: settings)
    let ownKeys: [ConfigurationKey] = [
      .nodeID, .nodeData, .listenClient, .listenPeer, .tlsCertificate,
    ]
    guard let key = ownKeys.first(where: { values[$0] != nil }) else { return }
    throw CommandFailure(
      "\(key.rawValue) differs from node to node: remove it from settings", status: .usage)
  }

  /// Opens the cluster in `directory`, or creates one if there is none.
  ///
  /// - Returns: the cluster and, for a new cluster, its port reservations, which the caller must
  ///   retain until the nodes are listening.
  private static func openOrCreate(
    _ directory: String, nodes: Int, rootPassword: String?
  ) throws -> (LocalCluster, [LoopbackPortReservation]) {
    try ClusterCreation.finishInterrupted(directory)
    let existing = try LocalCluster(directory: directory)
    guard existing.nodes.isEmpty else { return (existing, []) }
    let ports = try (0..<2 * nodes).map { _ in try LoopbackPortReservation() }
    let files = (0..<nodes).map { index in
      BasicNodeConfiguration(
        id: UInt64(index + 1), client: ports[index].address, peer: ports[nodes + index].address,
        users: rootPassword == nil ? .owner : nil)
    }
    try ClusterCreation(
      directory: directory, nodes: files, ca: rootPassword == nil ? nil : .generate(),
      authentication: rootPassword.map { .password($0) } ?? .disabled
    ).run()
    return (try LocalCluster(directory: directory), ports)
  }

  private func find(_ id: Int) throws -> LocalCluster.Node {
    guard let node = cluster.nodes.first(where: { $0.file.id == id }) else {
      let known = cluster.nodes.map { "\($0.file.id)" }.joined(separator: ", ")
      throw CommandFailure(
        "\(cluster.directory) has no node \(id) (found: \(known))", status: .usage)
    }
    return node
  }

  private func settings(of node: LocalCluster.Node) -> [String: String] {
    settings.merging([ConfigurationKey.nodeData.rawValue: node.data]) { $1 }
  }

  private func launch(_ node: LocalCluster.Node) async throws {
    _ = try await transition(node) { running in
      if let running, !running.hasStopped { return running }
      var logger = self.logger
      logger?[metadataKey: "node"] = "\(node.file.id)"
      return try await Server.start(
        configurationFile: node.configuration, settings: self.settings(of: node), logger: logger)
    }.value
  }

  private func beginStopping(_ node: LocalCluster.Node) -> Task<Server?, any Error> {
    transition(node) { running in
      try await running?.stop()
      return nil
    }
  }

  /// Runs `body` after the node's earlier starts and stops, so that they never overlap.
  private func transition(
    _ node: LocalCluster.Node, _ body: @escaping @Sendable (Server?) async throws -> Server?
  ) -> Task<Server?, any Error> {
    transitions.withLockedValue { transitions in
      let previous = transitions[node.file.id]
      let task = Task { try await body(try? await previous?.value) }
      transitions[node.file.id] = task
      return task
    }
  }

  private func server(of node: LocalCluster.Node) async -> Server? {
    try? await transitions.withLockedValue { $0[node.file.id] }?.value
  }

  private func waitUntilReady(_ node: LocalCluster.Node) async throws {
    guard let server = await server(of: node) else { return }
    try await ReadinessProbe(node: node, server: server, settings: settings(of: node)).wait()
  }
}
