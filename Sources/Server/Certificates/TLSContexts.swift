internal import NIOSSL
internal import X509

/// The NIOSSL contexts built from a node's certificates. Existing connections keep their old
/// context.
struct TLSContexts: Sendable {
  /// The contexts for incoming and outgoing peer connections.
  struct PeerContexts: Sendable {
    let server: NIOSSLContext
    let client: NIOSSLContext
  }

  let clients: NIOSSLContext
  /// The TLS context for clients, such as kvctl, that send `CertificateAuthority.clusterName` as
  /// SNI. Nil if the regular `clients` context serves them too.
  let administrators: NIOSSLContext?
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
      (
        try Self.clients(contents, presenting: contents.presented, clientAuth),
        try own.map { try Self.clients(contents, presenting: $0, .optional) },
        try contents.node.map { try Self.members($0, contents.ca) }
      )
    }
  }

  private static func clients(
    _ contents: LoadedCertificates, presenting presented: CertificateKeyPair,
    _ clientAuth: TLSOptions.ClientAuthMode
  ) throws -> NIOSSLContext {
    let (own, key) = try presented.sources()
    // Append the CA certificate to the presented chain, so that a joining host can match it against
    // the fingerprint in its join token.
    let chain = presented == contents.node ? try own + sources(contents.ca) : own
    var settings = TLSConfiguration.makeServerConfiguration(
      certificateChain: chain, privateKey: key)
    settings.minimumTLSVersion = .tlsv12
    // Prefer HTTP/1.1, which serves all routes. gRPC clients offer only h2.
    settings.applicationProtocols = ["http/1.1", "h2"]
    // Send the list of accepted CAs, so that browsers offer only matching client certificates.
    settings.sendCANameList = true
    // List the signature algorithms explicitly, because BoringSSL's defaults omit P-521 and
    // Ed25519.
    settings.verifySignatureAlgorithms = [
      .ecdsaSecp256R1Sha256, .ecdsaSecp384R1Sha384, .ecdsaSecp521R1Sha512, .ed25519,
      .rsaPssRsaeSha256, .rsaPssRsaeSha384, .rsaPssRsaeSha512, .rsaPkcs1Sha256, .rsaPkcs1Sha384,
      .rsaPkcs1Sha512, .rsaPkcs1Sha1,
    ]
    let signers =
      try contents.ca.map { try $0.derBytes }
      + CACertificate.selfIssued(contents.userCA)
    switch clientAuth {
    case .optional where signers.isEmpty, .no: settings.certificateVerification = .none
    case .optional:
      settings.certificateVerification = .optionalVerification
      settings.trustRoots = try trust(signers)
    case .required:
      guard !signers.isEmpty else {
        throw CertificateManagementError(
          "tls.ask is set to required, but there is no CA for client certificates: set tls.users")
      }
      settings.certificateVerification = .noHostnameVerification
      settings.trustRoots = try trust(signers)
    }
    return try NIOSSLContext(configuration: settings)
  }

  private static func members(
    _ own: CertificateKeyPair, _ ca: [Certificate]
  ) throws -> PeerContexts {
    let (chain, key) = try own.sources()
    let ca = try ca.map { try $0.derBytes }
    // Peers are verified by the node ID in their certificate, not by host name.
    var server = TLSConfiguration.makeServerConfiguration(
      certificateChain: chain, privateKey: key)
    server.minimumTLSVersion = .tlsv13
    server.certificateVerification = .noHostnameVerification
    server.trustRoots = try trust(ca)
    var client = TLSConfiguration.makeClientConfiguration()
    client.minimumTLSVersion = .tlsv13
    client.certificateVerification = .noHostnameVerification
    client.trustRoots = try trust(ca)
    client.certificateChain = chain
    client.privateKey = key
    return PeerContexts(
      server: try NIOSSLContext(configuration: server),
      client: try NIOSSLContext(configuration: client))
  }

  private static func sources(
    _ certificates: [Certificate]
  ) throws -> [NIOSSLCertificateSource] {
    try certificates.map { .certificate(try NIOSSLCertificate(bytes: $0.derBytes, format: .der)) }
  }

  private static func trust(_ certificates: [[UInt8]]) throws -> NIOSSLTrustRoots {
    .certificates(try certificates.map { try NIOSSLCertificate(bytes: $0, format: .der) })
  }
}
