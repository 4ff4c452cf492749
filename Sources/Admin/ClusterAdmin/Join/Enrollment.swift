internal import AdminSupport
package import Certificates
internal import ClientProtocol
package import ClusterBootstrap
internal import FoundationEssentials
package import KeyValueClient
internal import NodeConfig
internal import PosixStorage

/// What a join token is exchanged for: a node ID and the cluster's CA.
package struct Enrollment {
  let node: UInt64
  let since: UInt64
  let authority: Authority

  private static let timeout: Duration = .seconds(5)

  /// Makes the new node's directory, with its certificates.
  func write(for file: NodeFile, in path: String) throws(CommandFailure) {
    do { try PosixFileSystem(root: path).makeRoot() } catch {
      throw CommandFailure("cannot create \(path): \(error)")
    }
    try CertificateFolder(in: path).begin(with: authority, for: file, since: since)
  }

  /// Verifies the certificate of the node that issued the token, and only then sends it the secret.
  static func redeem(_ token: JoinToken, dialer: Dialer) async throws -> Enrollment {
    guard var issuer = Endpoint(token.place) else {
      throw CommandFailure(
        "the join token is incomplete; copy and paste the entire token", status: .usage)
    }
    issuer.isSecure = true
    let shown: [[UInt8]]
    do {
      shown = try await ShownCertificates.ask(
        issuer, serverName: Authority.clusterName, within: timeout)
    } catch {
      guard case .notSent(let reason, _) = error else { throw error }
      throw CommandFailure(
        "\(reason). The node that issued the token must be running and reachable from here",
        status: .unavailable)
    }
    guard let authority = token.authority(among: shown) else {
      throw CommandFailure(
        "the server at \(issuer) does not have the CA specified in the token: the token is "
          + "for another cluster or an earlier CA, or the connection is being intercepted; the "
          + "token was not sent")
    }
    var configuration = ClientConfiguration(endpoints: [issuer], deadline: timeout)
    configuration.defaultCredentials = dialer.credentials
    configuration.encryption = ClientEncryption(clusterCA: authority)
    let given = try await KeyValueClient(configuration).join(secret: token.secretText)
    return Enrollment(
      node: given.node, since: given.since,
      authority: try Authority(certificate: given.certificate, key: given.key))
  }
}

extension Enrollment {
  /// Falls back on what an earlier attempt has stored in `directory`, if the token is used up.
  static func redeem(_ token: JoinToken, orReuse directory: String, dialer: Dialer) async throws
    -> Enrollment
  {
    do { return try await redeem(token, dialer: dialer) } catch let error as ClientError {
      for path in try LocalCluster.dataDirectories(directory) where error.code == .badRequest {
        let folder = CertificateFolder(in: path)
        guard folder.isMade, let authority = try folder.authority(),
          try authority.fingerprint == token.fingerprint,
          case .node(let node, let since)? = try folder.holder()
        else { continue }
        return Enrollment(node: node, since: since, authority: authority)
      }
      throw error
    }
  }

  /// Creates the new node's directory, with its configuration and certificates. A directory from
  /// an earlier attempt with the same CA is reused, because a token works only once.
  ///
  /// - Parameter host: this machine's address; nil for the one that leads to `issuer`.
  package static func prepareNode(
    in directory: String, with token: JoinToken, from issuer: Endpoint, host: String?,
    ports: (client: UInt16, peer: UInt16), dialer: Dialer
  ) async throws -> LocalCluster.Node {
    for node in try LocalCluster(directory: directory).nodes
    where try CertificateFolder(in: node.data).authority()?.fingerprint == token.fingerprint {
      return node
    }
    let own = if let host { host } else { try await OwnAddress.toward(issuer) }
    guard try LocalNode.all(in: directory).isEmpty else {
      throw CommandFailure(
        "\(directory) contains a node of another cluster; specify a different directory with "
          + "--data; the token was not used")
    }
    let given = try await redeem(token, dialer: dialer)
    let path = "\(directory)/n\(given.node)"
    let file = NodeFile(given.node, on: own, clientPort: ports.client, peerPort: ports.peer)
    try given.write(for: file, in: path)
    try ClusterCreation.write(file.text, to: "\(path)/\(NodeFile.name)")
    return try LocalCluster(directory: directory).node(given.node)
  }
}
