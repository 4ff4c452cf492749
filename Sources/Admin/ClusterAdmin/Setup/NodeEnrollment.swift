internal import AdminSupport
package import Certificates
internal import ClientProtocol
package import ClusterBootstrap
internal import FoundationEssentials
package import KeyValueClient
internal import NodeConfig
internal import PosixStorage

/// The result of redeeming a join token: a node ID and the cluster's CA.
package struct NodeEnrollment {
  let node: UInt64
  let membershipIndex: UInt64
  let ca: CertificateAuthority

  private static let timeout: Duration = .seconds(5)

  /// Makes the new node's directory, with its certificates.
  func write(for file: BasicNodeConfiguration, in path: String) throws(CommandFailure) {
    do { try PosixFileSystem(root: path).makeRoot() } catch {
      throw CommandFailure("cannot create \(path): \(error)")
    }
    try CertificateDirectory(in: path).provision(with: ca, for: file, since: membershipIndex)
  }

  /// Redeems a join token at the node that issued it. The token's secret is sent only after that
  /// node's certificate has been verified.
  static func redeem(_ token: JoinToken, dialer: Dialer) async throws -> NodeEnrollment {
    guard var issuer = Endpoint(token.endpoint) else {
      throw CommandFailure(
        "the join token is incomplete; copy and paste the entire token", status: .usage)
    }
    issuer.isSecure = true
    let presented: [[UInt8]]
    do {
      presented = try await ServerCertificateFetcher.fetch(
        issuer, serverName: CertificateAuthority.clusterName, within: timeout)
    } catch {
      guard case .notSent(let reason, _) = error else { throw error }
      throw CommandFailure(
        "\(reason). The node that issued the token must be running and reachable from here",
        status: .unavailable)
    }
    guard let ca = token.ca(among: presented) else {
      throw CommandFailure(
        "the server at \(issuer) does not have the CA specified in the token: the token is "
          + "for another cluster or an earlier CA, or the connection is being intercepted; the "
          + "token was not sent")
    }
    var configuration = ClientConfiguration(endpoints: [issuer], deadline: timeout)
    configuration.defaultCredentials = dialer.credentials
    configuration.encryption = ClientEncryption(clusterCA: ca)
    let response = try await KeyValueClient(configuration).join(secret: token.secretText)
    return NodeEnrollment(
      node: response.node, membershipIndex: response.membershipIndex,
      ca: try CertificateAuthority(certificate: response.certificate, key: response.key))
  }
}

extension NodeEnrollment {
  /// Redeems the join token. If it was already used, returns the enrollment that an earlier attempt
  /// stored in `directory`.
  static func redeem(_ token: JoinToken, orReuse directory: String, dialer: Dialer) async throws
    -> NodeEnrollment
  {
    do { return try await redeem(token, dialer: dialer) } catch let error as ClientError {
      for path in try LocalCluster.dataDirectories(directory) where error.code == .badRequest {
        let certificates = CertificateDirectory(in: path)
        guard certificates.hasCA, let ca = try certificates.ca(),
          try ca.fingerprint == token.fingerprint,
          case .node(let node, let membershipIndex)? = try certificates.identity()
        else { continue }
        return NodeEnrollment(node: node, membershipIndex: membershipIndex, ca: ca)
      }
      throw error
    }
  }

  /// Creates the new node's directory, with its configuration and certificates. A directory from an
  /// earlier attempt with the same CA is reused, because a join token works only once.
  ///
  /// - Parameter host: this machine's address. If nil, the source address of the route to `issuer`
  ///   is used.
  package static func prepareNode(
    in directory: String, with token: JoinToken, from issuer: Endpoint, host: String?,
    ports: (client: UInt16, peer: UInt16), dialer: Dialer
  ) async throws -> LocalCluster.Node {
    for node in try LocalCluster(directory: directory).nodes
    where try CertificateDirectory(in: node.data).ca()?.fingerprint == token.fingerprint {
      return node
    }
    let own = if let host { host } else { try await AdvertisedAddress.toward(issuer) }
    guard try LocalNode.all(in: directory).isEmpty else {
      throw CommandFailure(
        "\(directory) contains a node of another cluster; specify a different directory with "
          + "--data; the token was not used")
    }
    let response = try await redeem(token, orReuse: directory, dialer: dialer)
    let path = "\(directory)/n\(response.node)"
    var file = BasicNodeConfiguration(
      response.node, on: own, clientPort: ports.client, peerPort: ports.peer)
    try response.write(for: file, in: path)
    // Copy `listen.users`: a member that serves all local users would expose an owner-only cluster.
    try dialer.encrypt(asStartingNodeIn: path)
    let shared = try await dialer.client(issuer, within: timeout).sharedSettings()
    file.users = shared[ConfigurationKey.listenUsers.rawValue].flatMap(ListenUsers.init)
    try ClusterCreation.write(file.text, to: "\(path)/\(BasicNodeConfiguration.name)")
    return try LocalCluster(directory: directory).node(response.node)
  }
}
