internal import Crypto
internal import FoundationEssentials
internal import NIOSSL
internal import X509

/// The NIOSSL contexts built from a node's certificates. Existing connections keep their old
/// context.
struct TLSContexts: Sendable {
  /// The contexts for incoming and outgoing peer connections.
  struct PeerContexts: Sendable {
    let server: SessionContext
    let client: SessionContext
  }

  /// What open connections are checked against.
  struct Trust: Sendable {
    fileprivate let clientCAs: Set<SHA256Digest>
    fileprivate let peerCAs: Set<SHA256Digest>
    /// The certificate that this node presents to peers.
    let node: Certificate?
    let caExpiry: Date

    func authorities(for role: SessionContext.Role) -> Set<SHA256Digest> {
      role == .clientPort ? clientCAs : peerCAs
    }
  }

  let clients: SessionContext
  /// The TLS context for clients, such as kvctl, that send `CertificateAuthority.clusterName` as
  /// SNI. Nil if the regular `clients` context serves them too.
  let administrators: SessionContext?
  /// The TLS contexts for peer connections, or nil if the cluster has no CA.
  let members: PeerContexts?

  init(_ contents: LoadedCertificates, clientAuth: TLSOptions.ClientAuthMode)
    throws(CertificateManagementError)
  {
    let own = contents.presented == contents.node && clientAuth == .optional ? nil : contents.node
    (clients, administrators, members) = try CertificateManagementError.withContext(
      "cannot load the certificates and keys; check the files in tls.certificate, tls.key and "
        + "tls.users"
    ) {
      let ca = try contents.ca.map { try CACertificate.backdated($0).derBytes }
      let signers = try ca + CACertificate.selfIssued(contents.userCA)
      let trust = Trust(
        clientCAs: Set(signers.map(VerifiedChain.authority)),
        peerCAs: Set(ca.map(VerifiedChain.authority)), node: contents.node?.chain.first,
        caExpiry: contents.caExpiry)
      func server(
        _ presented: CertificateKeyPair, _ mode: TLSOptions.ClientAuthMode
      ) throws -> SessionContext {
        try SessionContext(
          Self.clients(contents, presenting: presented, signers, mode), .clientPort, trust)
      }
      return (
        try server(contents.presented, clientAuth), try own.map { try server($0, .optional) },
        try contents.node.map { try Self.members($0, ca, trust) }
      )
    }
  }

  var trust: Trust { clients.trust }

  /// Whether the session tickets that these contexts have issued should be revoked.
  func isStale(at now: Date) -> Bool {
    [clients, administrators, members?.server, members?.client].contains {
      $0?.isStale(at: now) == true
    }
  }

  private static func clients(
    _ contents: LoadedCertificates, presenting presented: CertificateKeyPair, _ signers: [[UInt8]],
    _ clientAuth: TLSOptions.ClientAuthMode
  ) throws -> TLSConfiguration {
    let (own, key) = try presented.sources()
    // Append the CA certificate to the presented chain, so that a joining host can match it against
    // the fingerprint in its join token.
    let chain = presented == contents.node ? try own + sources(contents.ca) : own
    var settings = TLSConfiguration.makeServerConfiguration(
      certificateChain: chain, privateKey: key)
    settings.minimumTLSVersion = .tlsv12
    // A proxy that offers both may be carrying gRPC, which needs h2.
    settings.applicationProtocols = ["h2", "http/1.1"]
    // Send the list of accepted CAs, so that browsers offer only matching client certificates.
    settings.sendCANameList = true
    // List the signature algorithms explicitly, because BoringSSL's defaults omit P-521 and
    // Ed25519.
    settings.verifySignatureAlgorithms = [
      .ecdsaSecp256R1Sha256, .ecdsaSecp384R1Sha384, .ecdsaSecp521R1Sha512, .ed25519,
      .rsaPssRsaeSha256, .rsaPssRsaeSha384, .rsaPssRsaeSha512, .rsaPkcs1Sha256, .rsaPkcs1Sha384,
      .rsaPkcs1Sha512, .rsaPkcs1Sha1,
    ]
    switch clientAuth {
    case .optional where signers.isEmpty, .no: settings.certificateVerification = .none
    case .optional:
      settings.certificateVerification = .optionalVerification
      settings.trustRoots = try roots(signers)
    case .required:
      guard !signers.isEmpty else {
        throw CertificateManagementError(
          "tls.ask is set to required, but there is no CA for client certificates: set tls.users")
      }
      settings.certificateVerification = .noHostnameVerification
      settings.trustRoots = try roots(signers)
    }
    return settings
  }

  private static func members(
    _ own: CertificateKeyPair, _ ca: [[UInt8]], _ trust: Trust
  ) throws -> PeerContexts {
    let (chain, key) = try own.sources()
    // Peers are verified by the node ID in their certificate, not by host name.
    var server = TLSConfiguration.makeServerConfiguration(
      certificateChain: chain, privateKey: key)
    server.minimumTLSVersion = .tlsv13
    server.certificateVerification = .noHostnameVerification
    server.trustRoots = try roots(ca)
    var client = TLSConfiguration.makeClientConfiguration()
    client.minimumTLSVersion = .tlsv13
    client.certificateVerification = .noHostnameVerification
    client.trustRoots = try roots(ca)
    client.certificateChain = chain
    client.privateKey = key
    return PeerContexts(
      server: try SessionContext(server, .peerPort, trust),
      client: try SessionContext(client, .peerDialer, trust))
  }

  private static func sources(
    _ certificates: [Certificate]
  ) throws -> [NIOSSLCertificateSource] {
    try certificates.map { .certificate(try NIOSSLCertificate(bytes: $0.derBytes, format: .der)) }
  }

  private static func roots(_ certificates: [[UInt8]]) throws -> NIOSSLTrustRoots {
    .certificates(try certificates.map { try NIOSSLCertificate(bytes: $0, format: .der) })
  }
}
