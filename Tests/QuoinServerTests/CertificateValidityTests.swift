import Certificates
import ClientProtocol
import Foundation
import KeyValueClient
import Logging
import QuoinServer
import RaftTypes
import TestTraits
import Testing

@Suite("Certificates that become invalid", .serialized, .realTime, .timeLimit(.minutes(3)))
final class CertificateValidityTests {
  private let directory = "/tmp/quoin-validity-\(UUID().uuidString)"
  private let quiet = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }

  deinit { try? FileManager.default.removeItem(atPath: directory) }

  private func write(_ text: String, to name: String) throws {
    try SecretFile.write(text, to: "\(directory)/\(name)", isSecret: true)
  }

  private func wait(until condition: () async throws -> Bool) async throws {
    while try await !condition() { try await Task.sleep(for: .milliseconds(50)) }
  }

  /// A client that authenticates as root, with a certificate of `issuer` or of the cluster's CA.
  private func client(
    _ cluster: EmbeddedCluster, issuer: CertificateAuthority? = nil,
    deadline: Duration = .seconds(30)
  ) throws -> KeyValueClient {
    let ca = try #require(try CertificateDirectory(in: directory + "/c/n1").ca())
    let root = try (issuer ?? ca).issue(to: .user("root"), at: Date())
    var configuration = ClientConfiguration(
      endpoints: cluster.endpoints.compactMap { Endpoint("https://\($0)") },
      deadline: deadline, replyTimeout: .seconds(10))
    configuration.encryption.authority = try CACertificate(ca).text
    configuration.encryption.serverName = CertificateAuthority.clusterName
    configuration.encryption.certificate = try root.chainText
    configuration.encryption.key = root.keyText
    return KeyValueClient(configuration)
  }

  @Test("nodes with an invalid tls.certificate start and warn, and yield to one with a valid one")
  func serverCertificate() async throws {
    let cluster = try await EmbeddedCluster.start(
      directory: directory + "/c", nodes: 3, rootPassword: "secret", logger: quiet)
    try await cluster.stop()
    let company = try CertificateAuthority(at: Date() - 86_400)
    func install(on node: UInt64, issued: TimeInterval) throws {
      let pair = try company.issue(
        to: .user("store"), at: Date() + issued, validity: 3600, validFrom: Date() + issued - 3600)
      try write(pair.chainText + pair.keyText, to: "\(node).pem")
    }
    var servers: [Server] = []
    for node in 1...3 as ClosedRange<UInt64> {
      try install(on: node, issued: node == 2 ? 86_400 : -7200)
      let file = "\(directory)/\(node).pem"
      servers.append(
        try await Server.start(
          configurationFile: "\(directory)/c/n\(node)/node.yaml",
          settings: ["tls.certificate": file, "tls.key": file], logger: quiet))
    }
    let root = try client(cluster)
    try await root.put("k", "v")
    func warned(_ text: String) async throws -> [UInt64] {
      try await root.status().nodes.filter { $0.remarks.contains { $0.contains(text) } }
        .map(\.id.number)
    }
    try await wait { try await warned("certificate for clients that expired at") == [1, 3] }
    try await wait { try await warned("certificate for clients that is not valid before") == [2] }

    let renewed: UInt64 = try await root.status().leader == NodeID(1) ? 3 : 1
    try install(on: renewed, issued: 0)
    try await wait { try await root.status().leader == NodeID(renewed) }
    #expect(try await !warned("certificate").contains(renewed))
    for server in servers { try await server.stop() }
  }

  @Test("a user's open connection ends when its CA leaves tls.users")
  func removedCA() async throws {
    let (people, others) = (
      try CertificateAuthority(at: Date()), try CertificateAuthority(at: Date())
    )
    try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    try write(CACertificate(people).text, to: "users.pem")
    let cluster = try await EmbeddedCluster.start(
      directory: directory + "/c", rootPassword: "secret",
      settings: ["tls.users": directory + "/users.pem"], logger: quiet)
    // A rejected handshake is retried until the deadline.
    let user = try client(cluster, issuer: people, deadline: .seconds(3))
    let root = try client(cluster)
    try await root.put("k", "v")
    try await wait { (try? await user.get("k")) != nil }
    try write(CACertificate(others).text, to: "users.pem")
    try await wait { (try? await user.get("k")) == nil }
    #expect(try await root.get("k")?.valueText == "v")
    try await cluster.stop()
  }
}
