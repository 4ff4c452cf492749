import ClusterBootstrap
import Foundation
import KeyValueClient
import Logging
import NetworkTypes
import RaftTypes
import TestTraits
import Testing

@testable import QuoinServer

@Suite("Replicas that share a secret", .serialized, .realTime)
final class BootstrapTests {
  private let directory = "/tmp/quoin-bootstrap-\(UUID().uuidString)"
  private let ports: (client: LoopbackPortReservation, peer: LoopbackPortReservation)
  private var servers: [Int: Server] = [:]
  private var secret: ClusterSecretDirectory { ClusterSecretDirectory(directory + "/secret") }

  init() throws {
    ports = (try LoopbackPortReservation(), try LoopbackPortReservation())
    try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    try "profile: lan\n".write(toFile: directory + "/node.yaml", atomically: true, encoding: .utf8)
    _ = try secret.create()
  }

  deinit { try? FileManager.default.removeItem(atPath: directory) }

  private func host(_ id: Int) -> String { "127.0.66.\(id)" }

  private func start(_ ids: Int..., settings: [String: String] = [:]) async throws {
    for id in ids {
      let own = [
        "node.id": "\(id)", "node.name": host(id), "node.data": "\(directory)/\(id)",
        "listen.client": "\(host(id)):\(ports.client.address.port)",
        "listen.peer": "\(host(id)):\(ports.peer.address.port)",
        "cluster.founders": (1...3).map(host).joined(separator: ","),
        "cluster.secret": secret.directory,
      ]
      servers[id] = try await Server.start(
        configurationFile: directory + "/node.yaml", settings: own.merging(settings) { $1 },
        logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
    }
  }

  private func wipe(_ ids: Int...) async throws {
    for id in ids {
      try await servers.removeValue(forKey: id)?.stop()
      try FileManager.default.removeItem(atPath: "\(directory)/\(id)")
    }
  }

  private func client(_ id: Int, logsIn: Bool = true) throws -> KeyValueClient {
    var configuration = ClientConfiguration(
      endpoints: [try #require(.init("https://\(host(id)):\(ports.client.address.port)"))],
      deadline: .seconds(30), replyTimeout: .seconds(10),
      credentials: logsIn ? .password(user: "root", password: try secret.rootPassword()) : nil)
    configuration.encryption.authority = try String(
      contentsOfFile: secret.certificateFile, encoding: .utf8)
    return KeyValueClient(configuration)
  }

  /// Waits until `count` voters are reachable and have data.
  private func waitForVoters(_ count: Int) async throws {
    let cluster = try client(2)
    for _ in 0..<300 {
      let status = try? await cluster.status()
      let voters = status?.nodes.count { $0.reachable && $0.memberStatus == .voter && $0.keys > 0 }
      if voters == count { return }
      try await Task.sleep(for: .milliseconds(100))
    }
    Issue.record("there are no \(count) voters with data")
  }

  @Test("the founders bootstrap one cluster; wiped and added replicas join it")
  func founding() async throws {
    try await start(3, 1, 4)
    try await Task.sleep(for: .seconds(1))
    let waiting = try await client(1, logsIn: false).node()
    #expect(waiting.cluster == nil && waiting.founding == nil)
    try await start(2)
    try await client(2).put("k", "v", ifUnknown: .sendAgain)
    try await waitForVoters(4)
    let cluster = try await client(4).status().cluster
    let denial = await #expect(throws: ClientError.self) {
      try await client(4, logsIn: false).get("k")
    }
    #expect(denial?.code == .unauthenticated)

    try await wipe(1)
    try await start(1)
    try await waitForVoters(4)
    #expect(try await client(1).status().cluster == cluster)
    #expect(try await client(1).get("k")?.valueText == "v")

    // Without a quorum, nodes with empty volumes neither join nor bootstrap a cluster.
    try await wipe(1, 3, 4)
    try await start(1, 3)
    try await Task.sleep(for: .seconds(2))
    for id in [1, 3] { #expect(try await client(id, logsIn: false).node().cluster == nil) }
    try await wipe(1, 2, 3)
  }

  @Test("a replica with a different secret prevents the bootstrap")
  func otherSecret() async throws {
    let other = ClusterSecretDirectory(directory + "/other")
    _ = try other.create()
    try await start(1, 2)
    try await start(3, settings: ["cluster.secret": other.directory])
    try await Task.sleep(for: .seconds(3))
    for id in [1, 2] { #expect(try await client(id, logsIn: false).node().cluster == nil) }
    try await wipe(1, 2, 3)
  }

  @Test("after the loss of all volumes, cluster.restore founds a later epoch from the backups")
  func restore() async throws {
    let backups = directory + "/backups"
    try await start(1, settings: ["backup.to": backups])
    try await start(2, 3)
    try await client(1).put("k", "v", ifUnknown: .sendAgain)
    try await waitForVoters(3)
    let old = try await client(1).status().cluster
    for _ in 0..<300 where try FileManager.default.contentsOfDirectory(atPath: backups).isEmpty {
      try await Task.sleep(for: .milliseconds(100))
    }
    try await wipe(1, 2, 3)
    try await start(3, 2, 1, settings: ["cluster.restore": backups])
    try await waitForVoters(3)
    #expect(try await client(3).get("k")?.valueText == "v")
    let new = try await client(3).status().cluster
    #expect(new.number == old.number && new.epoch > old.epoch)
    try await wipe(1, 2, 3)
  }
}
