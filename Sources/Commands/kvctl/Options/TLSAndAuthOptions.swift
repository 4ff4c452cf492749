internal import ArgumentParser
internal import ClusterAdmin
internal import KeyValueClient
internal import Synchronization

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

  /// Returns the saved context (a cluster's stored connection settings) to use, if any. If the user
  /// gave explicit endpoints, a context is used only when it is named with `--context`.
  func savedContext(explicitEndpoints endpoints: String?) throws(CommandFailure)
    -> SavedClusterContext?
  {
    if let context { return try SavedClusterContext(named: context) }
    guard (endpoints ?? Environment.current["QUOIN_ENDPOINTS"]) == nil,
      let name = Environment.current["QUOIN_CONTEXT"] ?? SavedClusterContext.current
    else { return nil }
    return try SavedClusterContext(named: name)
  }

  /// Returns the endpoints to connect to, and configures TLS on `dialer` for them.
  func resolveEndpoints(_ endpoints: String?, dialer: Dialer) throws(CommandFailure) -> [Endpoint] {
    let saved = try savedContext(explicitEndpoints: endpoints)
    if let saved, authorityFile == nil { ExitHandler.context.withLock { $0 = saved } }
    return try resolveEndpoints(endpoints, in: saved, dialer: dialer)
  }

  func resolveEndpoints(
    _ endpoints: String?, in saved: SavedClusterContext?, dialer: Dialer
  ) throws(CommandFailure) -> [Endpoint] {
    // Keep the dialer's existing TLS settings unless flags override them: commands that create or
    // join a cluster have already selected its CA.
    let hasFlag = (authorityFile ?? certificateFile ?? keyFile) != nil
    if !dialer.isEncrypted || hasFlag {
      let environment = Environment.current
      let certificate = certificateFile ?? environment["QUOIN_CERT"]
      // With `--cacert` but no client certificate, do not read the TLS key file's path from
      // $QUOIN_KEY. In scripts run by `kvctl watch`, that variable instead holds the name of the
      // key that changed in the store.
      let inheritsKey = !hasFlag || certificate != nil
      let key = keyFile ?? (inheritsKey ? environment.keyFile : nil)
      if let saved, authorityFile == nil {
        try saved.activate(certificate: certificate, key: key, dialer: dialer)
      } else {
        try dialer.encrypt(
          ca: authorityFile ?? environment["QUOIN_CACERT"], certificate: certificate,
          key: key)
      }
    }
    return try ConnectionOptions.resolveEndpoints(
      endpoints ?? saved?.urls.joined(separator: ","), dialer: dialer)
  }

  /// Returns the endpoints to connect to, and configures TLS and credentials on `dialer`.
  func resolve(_ endpoints: String?, dialer: Dialer) throws(CommandFailure) -> [Endpoint] {
    try checkingVIP(
      resolveWithoutVIPCheck(endpoints, dialer: dialer), given: endpoints, dialer: dialer)
  }

  /// Caches the results of `checkingVIP`, because one command may resolve its endpoints several
  /// times.
  private static let checked = Mutex<[[Endpoint]: [Endpoint]]>([:])

  /// Returns the endpoints in `found`, without any virtual IP that may currently be held by another
  /// cluster. Endpoints that the user chose explicitly are not filtered.
  func checkingVIP(_ found: [Endpoint], given: String?, dialer: Dialer) throws(CommandFailure)
    -> [Endpoint]
  {
    guard try savedContext(explicitEndpoints: given) == nil,
      try ConnectionOptions.parseEndpoints(given ?? Environment.current["QUOIN_ENDPOINTS"]) == nil
    else { return found }
    if let known = Self.checked.withLock({ $0[found] }) { return known }
    let usable = try VIPHolderCheck(found, sockets: ListeningSocket.all()).run(dialer: dialer) {
      Terminal.printError($0)
    }
    Self.checked.withLock { $0[found] = usable }
    return usable
  }

  func resolveWithoutVIPCheck(_ endpoints: String?, dialer: Dialer) throws(CommandFailure)
    -> [Endpoint]
  {
    try fallingBack(
      from: resolveAsConfigured(endpoints, dialer: dialer), given: endpoints, dialer: dialer)
  }

  /// Caches the results of `fallingBack`, like `checked`.
  private static let fallbacks = Mutex<[[Endpoint]: [Endpoint]]>([:])

  /// Returns `found`, after other endpoints of the same cluster if none of them responds. The
  /// endpoints of `--endpoints` get no addition, so that they can be tested.
  func fallingBack(from found: [Endpoint], given: String?, dialer: Dialer) throws(CommandFailure)
    -> [Endpoint]
  {
    guard given == nil else { return found }
    if let known = Self.fallbacks.withLock({ $0[found] }) { return known }
    let others = try EndpointFallback(
      found, local: LocalNodeLocator().nodes(at: found),
      saved: savedContext(explicitEndpoints: nil)?.members
    ).run(dialer: dialer)
    if let others {
      let lists = [found, others].map { $0.map(\.description).joined(separator: ", ") }
      Terminal.printError("cannot reach the cluster at \(lists[0]); using \(lists[1])")
    }
    // A watch or a lock outlasts the outage, and may outlast the node that it fell back to.
    let usable = (others ?? []) + found
    Self.fallbacks.withLock { $0[found] = usable }
    return usable
  }

  /// Whether the operator has chosen a user or a certificate.
  var namesIdentity: Bool {
    let environment = Environment.current
    return (user ?? certificateFile ?? environment["QUOIN_USER"] ?? environment["QUOIN_CERT"])
      != nil
  }

  /// Returns a dialer that authenticates as root with the CA of this machine's node at `node`. A
  /// saved token would not do in an outage: it may have expired, or need a leader to be verified.
  /// - Returns: nil if the operator has named an identity, or the CA's key is not readable.
  func rootDialer(for node: Endpoint) throws(CommandFailure) -> Dialer? {
    guard !namesIdentity else { return nil }
    let dialer = Dialer()
    _ = try ConnectionOptions.resolveEndpoints("\(node)", dialer: dialer)
    return dialer.hasClientCertificate ? dialer : nil
  }

  /// Like `resolve`, but does not contact the endpoints.
  func resolveAsConfigured(_ endpoints: String?, dialer: Dialer) throws(CommandFailure)
    -> [Endpoint]
  {
    let resolved = try resolveEndpoints(endpoints, dialer: dialer)
    if dialer.credentials.current == nil {
      dialer.credentials.current = try CredentialResolver.credentials(user, resolved)
      dialer.credentials.setSource { [user] in CredentialResolver.reloaded(user, resolved) }
    }
    return resolved
  }
}
