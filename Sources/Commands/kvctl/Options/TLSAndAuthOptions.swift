internal import ArgumentParser
internal import ClusterAdmin
internal import KeyValueClient

/// A command's TLS and authentication options.
struct TLSAndAuthOptions: ParsableArguments {
  @Option(
    name: .customLong("cacert"),
    help: ArgumentHelp(
      "CA certificate that verifies the nodes' certificates.",
      discussion: """
        Enables TLS, as https:// endpoints do. Default: $QUOIN_CACERT or, for a node on this \
        machine, the CA certificate in its data directory.
        """, valueName: "file"))
  var authorityFile: String?
  @Option(
    name: .customLong("cert"),
    help: ArgumentHelp("Client certificate for mTLS. Default: $QUOIN_CERT.", valueName: "file"))
  var certificateFile: String?
  @Option(
    name: .customLong("key"),
    help: ArgumentHelp("Private key of --cert. Default: $QUOIN_KEY.", valueName: "file"))
  var keyFile: String?

  @Option(
    help: ArgumentHelp(
      "User to authenticate as.",
      discussion: """
        Default: $QUOIN_USER, then the token saved by kvctl login. If the password is omitted, it \
        is read from the file $QUOIN_PASSWORD_FILE or prompted for.
        """, valueName: "name[:password]"))
  var user: String?

  @Option(
    help: ArgumentHelp(
      "Saved cluster to use. Default: $QUOIN_CONTEXT, then the current context.",
      valueName: "name"))
  var context: String?

  /// The user that `--user` or the environment names, possibly with a password.
  var userName: String? {
    get throws(CommandFailure) {
      if let user { user } else { try Environment.current["QUOIN_USER"] }
    }
  }

  /// Whether the operator has chosen a user or a certificate.
  var hasExplicitIdentity: Bool {
    let variable = Environment.current.lookUp
    return (user ?? certificateFile ?? variable("QUOIN_USER") ?? variable("QUOIN_CERT")) != nil
  }

  /// Returns the endpoints to connect to, and configures TLS and credentials on `dialer`.
  func resolve(_ endpoints: String?, checksVIP: Bool = true, dialer: Dialer) throws(CommandFailure)
    -> [Endpoint]
  {
    let resolver = try ClusterResolver(endpoints, self)
    return try resolver.usable(
      resolver.authenticated(dialer: dialer), checksVIP: checksVIP, dialer: dialer)
  }

  /// Enables TLS on `dialer` if the options, the environment or `context` have certificates.
  func encrypt(_ dialer: Dialer, in context: SavedClusterContext?) throws(CommandFailure) {
    // Keep the dialer's existing TLS settings unless flags override them: commands that create or
    // join a cluster have already selected its CA.
    let hasFlag = (authorityFile ?? certificateFile ?? keyFile) != nil
    guard !dialer.isEncrypted || hasFlag else { return }
    let environment = Environment.current
    var (authority, certificate, key) = (authorityFile, certificateFile, keyFile)
    if certificate == nil { certificate = try environment["QUOIN_CERT"] }
    // With `--cacert` but no client certificate, do not read the TLS key file's path from
    // $QUOIN_KEY. In scripts run by `kvctl watch`, that variable instead holds the name of the
    // key that changed in the store.
    if key == nil, !hasFlag || certificate != nil {
      key = try environment[environment.keyFileVariable]
    }
    if let context, authority == nil {
      return try context.activate(certificate: certificate, key: key, dialer: dialer)
    }
    if authority == nil { authority = try environment["QUOIN_CACERT"] }
    try dialer.encrypt(ca: authority, certificate: certificate, key: key)
  }

  /// Returns a dialer that authenticates as root with the CA of this machine's node at `node`. A
  /// saved token would not do in an outage: it may have expired, or need a leader to be verified.
  /// - Returns: nil if the operator has named an identity, or the CA's key is not readable.
  func rootDialer(for node: Endpoint) -> Dialer? {
    guard !hasExplicitIdentity else { return nil }
    let dialer = Dialer()
    dialer.encrypt(asLocalNodeAt: [node])
    return dialer.hasClientCertificate ? dialer : nil
  }
}
