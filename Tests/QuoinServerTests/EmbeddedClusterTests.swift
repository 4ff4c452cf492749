import ClusterHarness
import Foundation
import KeyValueClient
import Logging
import QuoinServer
import TestTraits
import Testing

@Suite("Nodes in this process", .serialized, .realTime)
final class EmbeddedClusterTests {
  private let scratch: TemporaryDirectory
  private let quiet = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }

  private var directory: String { scratch.path + "/cluster" }

  init() throws { scratch = try TemporaryDirectory() }

  private func start(
    _ name: String = "c", nodes: Int = 1, password: String? = nil, settings: [String: String] = [:]
  ) async throws -> EmbeddedCluster {
    try await EmbeddedCluster.start(
      directory: "\(directory)/\(name)", nodes: nodes, rootPassword: password, settings: settings,
      logger: quiet)
  }

  private func startServer(_ settings: [String: String] = [:]) async throws -> Server {
    try await Server.start(
      configurationFile: "\(directory)/c/n1/node.yaml", settings: settings, logger: quiet)
  }

  private func client(
    _ endpoints: [String], ca: String? = nil, password: String? = nil
  ) throws -> KeyValueClient {
    var configuration = ClientConfiguration(
      endpoints: endpoints.compactMap { Endpoint(ca == nil ? $0 : "https://\($0)") },
      deadline: .seconds(30), replyTimeout: .seconds(10),
      credentials: password.map { .password(user: "root", password: $0) })
    configuration.encryption.authority = try ca.map {
      try String(contentsOfFile: $0, encoding: .utf8)
    }
    return KeyValueClient(configuration)
  }

  /// The files of the test's directory that this process has open.
  private func openFiles() throws -> [String] {
    let files = FileManager.default
    return try files.contentsOfDirectory(atPath: "/proc/self/fd")
      .compactMap { try? files.destinationOfSymbolicLink(atPath: "/proc/self/fd/\($0)") }
      .filter { $0.hasPrefix(directory) }
  }

  @Test("a long lock wait over plain HTTP fails at once if the port requires TLS")
  func plaintextLockWait() async throws {
    let cluster = try await start(password: "secret")
    let plaintext = try client(cluster.endpoints)
    let error = await #expect(throws: ClientError.self) {
      _ = try await plaintext.lock("job", LockRequest(wait: .seconds(10)))
    }
    #expect(error?.code == .badRequest)
    #expect(error?.message.contains("use https://") == true)
    try await cluster.stop()
  }

  @Test("a cluster restarts with its data and its ports", arguments: [nil, "s3cret"])
  func restart(password: String?) async throws {
    let first = try await start(password: password)
    let ca = first.caCertificateFile
    #expect((ca == nil) == (password == nil))
    try await client(first.endpoints, ca: ca, password: password).put("greeting", "hello")
    try await first.stop()

    let second = try await start()
    #expect(second.endpoints == first.endpoints && second.caCertificateFile == ca)
    let found = try await client(second.endpoints, ca: ca, password: password).get("greeting")
    #expect(found?.valueText == "hello")
    try await second.stop()
  }

  @Test("a secure cluster rejects a missing or wrong password", arguments: [nil, "wrong"])
  func authentication(password: String?) async throws {
    let cluster = try await start(password: "s3cret")
    let client = try client(cluster.endpoints, ca: cluster.caCertificateFile, password: password)
    let error = await #expect(throws: ClientError.self) { try await client.get("a") }
    #expect(error?.code == .unauthenticated)
    #expect(!FileManager.default.fileExists(atPath: "\(directory)/c/root-password"))
    try await cluster.stop()
  }

  @Test("a cluster of three serves while each node in turn is stopped")
  func rollingRestart() async throws {
    let cluster = try await start(nodes: 3)
    let all = try client(cluster.endpoints)
    for node in 1...3 {
      try await cluster.stop(node: node)
      try await all.put("stopped", "\(node)", ifUnknown: .sendAgain)
      try await cluster.start(node: node)
      let found = try await client([cluster.endpoints[node - 1]]).get("stopped")
      #expect(found?.valueText == "\(node)")
    }
    await #expect(throws: (any Error).self) { try await cluster.stop(node: 4) }
    try await cluster.stop()
  }

  @Test("two clusters share nothing")
  func twoClusters() async throws {
    let (one, other) = try await (start("a"), start("b"))
    try await client(one.endpoints).put("a", "1")
    try await one.stop()
    #expect(try await client(other.endpoints).get("a") == nil)
    try await other.stop()
  }

  @Test("a server locks its directory until it is stopped, and then closes all of its files")
  func server() async throws {
    try await start().stop()
    let server = try await startServer()
    await #expect(throws: (any Error).self) { try await self.startServer() }
    try await client([server.endpoint]).put("a", "1")
    try await server.stop()
    try await server.waitUntilStopped()
    try await server.stop()
    let deadline = ContinuousClock.now + .seconds(5)
    while try !openFiles().isEmpty, .now < deadline { try await Task.sleep(for: .milliseconds(10)) }
    #expect(try openFiles() == [])
  }

  @Test("a server whose port is in use releases its directory and its other port")
  func failedStart() async throws {
    try await start().stop()
    let other = try await start("other")
    let error = await #expect(throws: (any Error).self) {
      try await self.startServer(["listen.client": other.endpoints[0]])
    }
    #expect(error.map { "\($0)" }?.contains("the address is in use") == true)
    try await startServer().stop()
    try await other.stop()
  }

  @Test("cancelling a wait leaves the server running")
  func cancelledWait() async throws {
    try await start().stop()
    let server = try await startServer()
    let waiting = Task { try await server.waitUntilStopped() }
    waiting.cancel()
    await #expect(throws: CancellationError.self) { try await waiting.value }
    try await client([server.endpoint]).put("a", "1")
    try await server.stop()
  }

  @Test("invalid arguments are rejected before anything is created")
  func invalidArguments() async throws {
    await #expect(throws: (any Error).self) { try await self.start(nodes: 0) }
    await #expect(throws: (any Error).self) { try await self.start(password: "") }
    for key in ["log.levle", "listen.client"] {
      await #expect(throws: (any Error).self) { try await self.start(settings: [key: "x"]) }
    }
    #expect(!FileManager.default.fileExists(atPath: directory))
  }

  @Test("a root password is rejected for a cluster that was created without TLS")
  func passwordForPlainCluster() async throws {
    try await start().stop()
    await #expect(throws: (any Error).self) { try await self.start(password: "s3cret") }
  }
}
