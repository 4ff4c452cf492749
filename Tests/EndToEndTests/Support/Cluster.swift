import ClientProtocol
import Glibc
import KeyValueClient
import Synchronization
import Testing

/// A cluster of real processes. It has its own directory and loopback subnet, so it does not
/// interfere with other clusters on this machine.
final class Cluster: Sendable {
  let scratch: TestDirectory
  let count: Int
  let host: String
  let vip: Endpoint
  /// A client that tries the VIP first, then the nodes.
  var client: KeyValueClient { session.withLock { $0.client } }
  private let session: Mutex<(client: KeyValueClient, login: Credentials?)>
  private let running = Mutex<[Int: ChildProcess]>([:])
  private let runs = Atomic<Int>(0)

  private let subnet: String

  /// Client credentials for a cluster with authentication enabled.
  struct Credentials {
    let user: String
    let password: String
    /// The CA certificate, or nil to connect without TLS.
    var caCertificate: String?
  }

  private init(_ count: Int, at subnet: String? = nil) throws {
    self.count = count
    scratch = try TestDirectory()
    // With 64,516 possible subnets, a collision between two clusters is rare.
    let subnet = subnet ?? "127.\(Int.random(in: 1...254)).\(Int.random(in: 1...254))"
    self.subnet = subnet
    host = subnet + ".1"
    vip = Endpoint(host: subnet + ".100", port: 7379)
    let nodes = (1...UInt16(count)).map { Endpoint(host: subnet + ".1", port: 7380 + $0) }
    let configuration = ClientConfiguration(endpoints: [vip] + nodes, deadline: .seconds(10))
    session = Mutex((KeyValueClient(configuration), nil))
  }

  /// Runs `body` with a new cluster, which is already serving unless `starting` is false. Always
  /// kills its processes and removes its files afterwards.
  static func use(
    nodes count: Int = 3, starting: Bool = true, _ body: (Cluster) async throws -> Void
  ) async throws {
    let cluster = try Cluster(count)
    defer { cluster.tearDown() }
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
    defer { replacement.tearDown() }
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
  func directory(_ id: Int) -> String { "\(data)/n\(id)" }
  func configuration(_ id: Int) -> String { directory(id) + "/node.yaml" }
  func log(of id: Int) -> String { TestDirectory.text("\(scratch.path)/node\(id).log") }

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

  /// Starts a node.
  /// - Parameters:
  ///   - errors: The file for standard error. Defaults to the file that `log(of:)` reads.
  ///   - program: A kvnode binary to run instead of the one under test.
  func start(
    _ id: Int, _ arguments: [String] = [], errors: String? = nil, program: String? = nil
  ) throws {
    let program = try program ?? #require(BinaryPaths.current).kvnode
    let log = "\(scratch.path)/node\(id).log"
    // The new process would exit if it found the data directory still locked.
    running.withLock { $0[id] }?.killAndWait()
    let process = try ChildProcess(
      program, ["--config", configuration(id)] + arguments, output: log,
      errors: errors ?? log)
    running.withLock { $0[id] = process }
  }

  func process(_ id: Int) throws -> ChildProcess {
    try #require(running.withLock { $0[id] }, "node \(id) was not started")
  }

  /// Sends SIGKILL to the node and waits for it to exit.
  func kill(_ id: Int) throws { try process(id).killAndWait() }

  /// Kills all nodes simultaneously.
  func killAll() {
    let all = running.withLock { Array($0.values) }
    for process in all { process.signal(SIGKILL) }
    for process in all { process.killAndWait() }
  }

  func signal(_ id: Int, _ number: Int32) throws { try process(id).signal(number) }

  /// Sends SIGTERM to the node and waits for it to exit.
  func stop(_ id: Int) async throws -> ChildProcess.Termination {
    try signal(id, SIGTERM)
    return try await process(id).waitForExit()
  }

  private func tearDown() {
    for process in running.withLock({ Array($0.values) }) {
      process.signal(SIGCONT)
      process.killAndWait()
    }
  }

  /// Returns a unique number for naming a command's files.
  func nextRun() -> Int { runs.add(1, ordering: .relaxed).newValue }
}
