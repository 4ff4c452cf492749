import AdminSupport
import Certificates
import ClusterBootstrap
import FoundationEssentials
import KeyValueClient
import NIOCore
import NIOPosix
import NetworkTypes
import NodeConfig

/// Polls `/readyz` of an embedded node.
struct ReadinessProbe {
  /// The maximum wait for readiness: long enough to replay a long log and elect a leader. `kvctl
  /// cluster up` uses the same value.
  private static let timeout: Duration = .seconds(60)

  let node: LocalCluster.Node
  let server: Server
  let settings: [String: String]

  /// Returns when the node knows a leader and has applied all that the leader has committed.
  func wait() async throws {
    let deadline = ContinuousClock.now + Self.timeout
    let encryption = try encryption()
    while true {
      let problem: String
      do {
        let reply = try await request(encryption)
        if reply.status == 200 { return }
        problem = String(decoding: reply.body, as: UTF8.self).split(separator: "\n")
          .joined(separator: " ")
      } catch {
        problem = "\(error)"
      }
      if server.hasStopped {
        try await server.waitUntilStopped()
        throw CommandFailure("node \(node.file.id) was stopped before it was ready")
      }
      guard ContinuousClock.now < deadline else {
        throw CommandFailure(
          "node \(node.file.id) at \(server.endpoint) is not ready after \(Self.timeout): "
            + "\(problem); see its log", status: .unavailable)
      }
      try await Task.sleep(for: .milliseconds(20))
    }
  }

  private func request(_ encryption: TLSConnector?) async throws -> HTTPReply {
    var request = HTTPRequest(.get, "/readyz")
    request.acceptsTimeoutParameter = false
    var target = ClientConfiguration(
      endpoints: [.init(host: node.file.client.host, port: node.file.client.port)]
    ).endpoints[0]
    target.isSecure = encryption != nil
    let connection = try await Connection.open(
      target, on: MultiThreadedEventLoopGroup.singleton, timeout: .seconds(5),
      encryption: encryption ?? TLSConnector(.init())
    ).get()
    defer { connection.close() }
    return try await connection.send(request, timeout: .seconds(5)).get()
  }

  /// Returns the TLS connector for the probe, or nil if the node accepts plaintext. The connector
  /// presents the root user's client certificate in case the node requires one.
  private func encryption() throws -> TLSConnector? {
    let values = try ConfigurationValues(file: node.configuration, settings: settings)
    let directory = CertificateDirectory(in: node.data)
    guard
      try NodeConfiguration(values).security.modes(wanted: directory.desiredModes()).clients == .on
    else { return nil }
    let root = try directory.ca()?.issue(to: .user("root"), at: Date(), validity: 3600)
    let trusted = try String(contentsOfFile: directory.caFile, encoding: .utf8)
    return TLSConnector(
      .init(
        authority: try CACertificate.backdated(trusted), certificate: try root?.chainText,
        key: root?.keyText))
  }
}
