import ClientProtocol
import ClusterHarness
import Glibc
import KeyValueClient
import Synchronization
import Testing

/// A cluster of real processes. It has its own directory and loopback subnet, so it does not
/// interfere with other clusters on this machine.
final class Cluster: Sendable {
  let scratch: TemporaryDirectory
  let launcher: ClusterLauncher
  let count: Int
  let host: String
  let vip: Endpoint
  /// A client that tries the VIP first, then the nodes.
  var client: KeyValueClient { session.withLock { $0.client } }
  private let session: Mutex<(client: KeyValueClient, login: Credentials?)>
  private let runs = Atomic<Int>(0)
  private let subnet: LoopbackSubnet

  /// Client credentials for a cluster with authentication enabled.
  struct Credentials {
    let user: String
    let password: String
    /// The CA certificate, or nil to connect without TLS.
    var caCertificate: String?
  }

  private init(_ count: Int, at existing: LoopbackSubnet? = nil) throws {
    self.count = count
    scratch = try TemporaryDirectory()
    subnet = try existing ?? LoopbackSubnet()
    let (host, home) = (subnet.host(1), scratch.path)
    self.host = host
    vip = Endpoint(host: subnet.host(100), port: 7379)
    // The paths and ports that `kvctl cluster init` chooses.
    launcher = try ClusterLauncher(kvnode: ExecutablePaths.find().kvnode) { id in
      NodeSpec(
        id, data: "\(home)/c/n\(id)", configurationFile: "\(home)/c/n\(id)/node.yaml",
        stem: "\(home)/node\(id)", client: "\(host):\(7380 + id)", peer: "\(host):\(7390 + id)")
    }
    let nodes = (1...UInt16(count)).map { Endpoint(host: host, port: 7380 + $0) }
    let configuration = ClientConfiguration(endpoints: [vip] + nodes, deadline: .seconds(10))
    session = Mutex((KeyValueClient(configuration), nil))
  }

  /// Runs `body` with a new cluster, which is already serving unless `starting` is false. Always
  /// kills its processes and removes its files afterwards.
  static func use(
    nodes count: Int = 3, starting: Bool = true, _ body: (Cluster) async throws -> Void
  ) async throws {
    let cluster = try Cluster(count)
    defer { cluster.killAll() }
    do {
      if starting {
        try await cluster.create()
        for id in cluster.ids { try cluster.start(id) }
        try await cluster.waitUntilServing()
        // A majority can serve before the last node listens.
        for id in cluster.ids {
          _ = try await eventually("node \(id) responds") { await cluster.status(id) }
        }
      }
      try await body(cluster)
    } catch {
      for id in cluster.ids { print("--- node \(id)\n\(cluster.log(of: id).suffix(4000))") }
      throw error
    }
  }

  /// Runs `body` with an uninitialized cluster that has its own directories but this cluster's
  /// addresses. This cluster's nodes must be stopped.
  func withReplacement(_ body: (Cluster) async throws -> Void) async throws {
    let replacement = try Cluster(count, at: subnet)
    defer { replacement.killAll() }
    do {
      try await body(replacement)
    } catch {
      for id in ids { print("--- node \(id) of the twin\n\(replacement.log(of: id).suffix(4000))") }
      throw error
    }
  }

  var ids: ClosedRange<Int> { 1...count }
  var data: String { scratch.path + "/c" }
  var endpoints: [Endpoint] { [vip] + ids.map(endpoint) }

  func endpoint(_ id: Int) -> Endpoint { Endpoint(host: host, port: 7380 + UInt16(id)) }
  func directory(_ id: Int) -> String { launcher.spec(id).data }
  func configuration(_ id: Int) -> String { launcher.spec(id).configurationFile }
  func log(of id: Int) -> String { TextFile.read(launcher.spec(id).log) }

  /// Returns a client that uses only the given endpoints.
  func client(
    at endpoints: Endpoint..., deadline: Duration = .seconds(10),
    replyTimeout: Duration = .seconds(2)
  ) -> KeyValueClient {
    Self.client(
      ClientConfiguration(endpoints: endpoints, deadline: deadline, replyTimeout: replyTimeout),
      login)
  }

  var login: Credentials? { session.withLock { $0.login } }

  /// Makes `client`, new clients and `ctl` use these credentials.
  func logIn(_ login: Credentials) {
    let client = Self.client(
      ClientConfiguration(endpoints: endpoints, deadline: .seconds(10)), login)
    session.withLock { $0 = (client, login) }
  }

  private static func client(_ plain: ClientConfiguration, _ login: Credentials?) -> KeyValueClient
  {
    guard let login else { return KeyValueClient(plain) }
    var configuration = plain
    configuration.credentials = .password(user: login.user, password: login.password)
    configuration.encryption.authority = login.caCertificate
    for index in plain.endpoints.indices {
      configuration.endpoints[index].isSecure = login.caCertificate != nil
    }
    return KeyValueClient(configuration)
  }

  /// Initializes the data directories with `kvctl cluster init`.
  func create() async throws {
    let created = try await kvctl(["cluster", "init"] + layout)
    try #require(created.code == 0, "\(created.errors)")
  }

  var layout: [String] {
    [
      "--data", data, "--host", host, "--vip", vip.description, "--nodes", "\(count)",
    ]
  }

  /// Starts a node, after killing its previous process.
  /// - Parameters:
  ///   - errors: The file for standard error. Defaults to the file that `log(of:)` reads.
  ///   - program: A kvnode binary to run instead of the one under test.
  func start(
    _ id: Int, _ arguments: [String] = [], errors: String? = nil, program: String? = nil
  ) throws {
    launcher.kill(id)
    try launcher.start(id, arguments, program: program, errors: errors)
  }

  func process(_ id: Int) throws -> ChildProcess {
    try #require(launcher.process(id), "node \(id) was not started")
  }

  /// Sends SIGKILL to the node and waits for it to exit.
  func kill(_ id: Int) throws { try process(id).killAndWait() }

  func killAll() { launcher.killAll() }

  func signal(_ id: Int, _ number: Int32) throws { try process(id).signal(number) }

  /// Sends SIGTERM to the node and waits for it to exit.
  func stop(_ id: Int) async throws -> ChildProcess.ExitStatus {
    try signal(id, SIGTERM)
    return try await process(id).waitForExit()
  }

  /// Returns a unique number for naming a command's files.
  func nextRun() -> Int { runs.add(1, ordering: .relaxed).newValue }
}
