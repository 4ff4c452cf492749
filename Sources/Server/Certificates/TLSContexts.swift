internal import NIOSSL
internal import X509

/// What the files say, for NIOSSL. Connections that began earlier keep theirs.
struct TLSContexts: Sendable {
  /// Between members, in both directions.
  struct Members: Sendable {
    let answering: NIOSSLContext
    let dialing: NIOSSLContext
  }

  let clients: NIOSSLContext
  /// For clients that ask for `Authority.clusterName`; nil if `clients` serves them as well.
  let administrators: NIOSSLContext?
  /// Nil where there is no authority of the cluster.
  let members: Members?

  init(_ contents: TLSContents, asking: TLSWishes.Asking) throws(CertificateFault) {
    let own = contents.shown == contents.node && asking == .optional ? nil : contents.node
    (clients, administrators, members) = try CertificateFault.naming(
      "cannot load the certificates and keys; check the files in tls.certificate, tls.key and "
        + "tls.users"
    ) {
      (
        try Self.clients(contents, showing: contents.shown, asking),
        try own.map { try Self.clients(contents, showing: $0, .optional) },
        try contents.node.map { try Self.members($0, contents.authority) }
      )
    }
  }

  private static func clients(
    _ contents: TLSContents, showing shown: KeyedCertificate, _ asking: TLSWishes.Asking
  ) throws -> NIOSSLContext {
    let (own, key) = try shown.sources()
    // With the authority, so that a machine that joins can recognise it by its fingerprint.
    let chain = shown == contents.node ? try own + sources(contents.authority) : own
    var settings = TLSConfiguration.makeServerConfiguration(
      certificateChain: chain, privateKey: key)
    settings.minimumTLSVersion = .tlsv12
    // Who speaks both gets the first, which has all routes; clients of gRPC offer the second alone.
    settings.applicationProtocols = ["http/1.1", "h2"]
    // So that browsers offer only certificates that this node takes.
    settings.sendCANameList = true
    // BoringSSL's default lacks P-521 and Ed25519.
    settings.verifySignatureAlgorithms = [
      .ecdsaSecp256R1Sha256, .ecdsaSecp384R1Sha384, .ecdsaSecp521R1Sha512, .ed25519,
      .rsaPssRsaeSha256, .rsaPssRsaeSha384, .rsaPssRsaeSha512, .rsaPkcs1Sha256, .rsaPkcs1Sha384,
      .rsaPkcs1Sha512, .rsaPkcs1Sha1,
    ]
    let signers =
      try contents.authority.map { try $0.derBytes }
      + TrustedAuthority.selfIssued(contents.userAuthority)
    switch asking {
    case .optional where signers.isEmpty, .no: settings.certificateVerification = .none
    case .optional:
      settings.certificateVerification = .optionalVerification
      settings.trustRoots = try trust(signers)
    case .required:
      guard !signers.isEmpty else {
        throw CertificateFault(
          "tls.ask is set to required, but there is no CA for client certificates: set tls.users")
      }
      settings.certificateVerification = .noHostnameVerification
      settings.trustRoots = try trust(signers)
    }
    return try NIOSSLContext(configuration: settings)
  }

  private static func members(
    _ own: KeyedCertificate, _ authority: [Certificate]
  ) throws -> Members {
    let (chain, key) = try own.sources()
    let authority = try authority.map { try $0.derBytes }
    // A certificate names a node, wherever that one is: its name is compared, not its address.
    var answering = TLSConfiguration.makeServerConfiguration(
      certificateChain: chain, privateKey: key)
    answering.minimumTLSVersion = .tlsv13
    answering.certificateVerification = .noHostnameVerification
    answering.trustRoots = try trust(authority)
    var dialing = TLSConfiguration.makeClientConfiguration()
    dialing.minimumTLSVersion = .tlsv13
    dialing.certificateVerification = .noHostnameVerification
    dialing.trustRoots = try trust(authority)
    dialing.certificateChain = chain
    dialing.privateKey = key
    return Members(
      answering: try NIOSSLContext(configuration: answering),
      dialing: try NIOSSLContext(configuration: dialing))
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
