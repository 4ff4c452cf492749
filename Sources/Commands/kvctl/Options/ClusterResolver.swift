internal import ClusterAdmin
internal import Glibc
internal import KeyValueClient
internal import Synchronization

/// Chooses the cluster that a command uses, and prepares a dialer for it.
///
/// The order is: options, environment variables, the current context, the installed node, and the
/// caller's local cluster.
struct ClusterResolver {
  /// The saved context that supplies the CA, and the endpoints unless `--endpoints` does.
  let context: SavedClusterContext?
  /// The endpoints as the user wrote them, or nil for this machine's cluster.
  private let named: String?
  private let hasEndpointsOption: Bool
  private let access: TLSAndAuthOptions

  /// Caches the results of `usable`, because one command may resolve its endpoints several times.
  private static let known = Mutex<[[Endpoint]: [Endpoint]]>([:])

  /// - Parameter new: A context that is not saved yet.
  init(_ endpoints: String?, _ access: TLSAndAuthOptions, new: SavedClusterContext? = nil)
    throws(CommandFailure)
  {
    let environment = Environment.current
    var (named, name) = (endpoints, access.context)
    if new == nil, name == nil {
      if named == nil { named = try environment["QUOIN_ENDPOINTS"] }
      if named == nil { name = try environment["QUOIN_CONTEXT"] }
      if named == nil, name == nil { name = try SavedClusterContext.current }
    }
    context = if new == nil, let name { try SavedClusterContext(named: name) } else { new }
    self.named = named ?? context?.urls.joined(separator: ",")
    (hasEndpointsOption, self.access) = (endpoints != nil, access)
  }

  var isNamed: Bool { named != nil }

  /// Returns the endpoints, and configures TLS on `dialer`. Contacts no node.
  func endpoints(dialer: Dialer) throws(CommandFailure) -> [Endpoint] {
    if let context, access.authorityFile == nil { ExitHandler.context.withLock { $0 = context } }
    try access.encrypt(dialer, in: context)
    guard let named else { return dialer.secured(try Self.discover(dialer: dialer)) }
    let found = try Self.parse(named)
    dialer.encrypt(asLocalNodeAt: found)
    if found.contains(where: \.isSecure), !dialer.isEncrypted {
      dialer.encrypt(ClientCertificates(ClientEncryption()))
    }
    if !Self.items(of: named).allSatisfy({ $0.hasPrefix("http://") }) {
      dialer.keepSecretsOnLoopback()
    }
    return dialer.secured(found)
  }

  private static func discover(dialer: Dialer) throws(CommandFailure) -> [Endpoint] {
    let machine = MachineCluster()
    let found = try machine.endpoints()
    // Select certificates by the nodes' own addresses, because the VIP may be held by another
    // cluster with a different CA.
    let nodes = VIPHolderCheck(found, sockets: machine.sockets).nodes
    if let data = machine.data { dialer.encrypt(asRunningNodeIn: data) }
    dialer.encrypt(asNodesAt: nodes.isEmpty ? found : nodes, machine.sockets)
    guard !dialer.isEncrypted, geteuid() != 0 else { return found }
    if InstalledNode.isAccessDenied {
      ExitHandler.hint.withLock { $0 = "on a member, run kvctl as root, or use kvctl login URL" }
    }
    // A non-root user cannot tell whether the cluster has TLS, so send credentials only over
    // loopback: the VIP may be held by another host.
    if nodes.isEmpty { dialer.keepSecretsOnLoopback() }
    return found.filter { $0.isLocal || nodes.isEmpty || nodes.contains($0) }
  }

  /// Like `endpoints`, and gives `dialer` the user's credentials.
  func authenticated(dialer: Dialer) throws(CommandFailure) -> [Endpoint] {
    let found = try endpoints(dialer: dialer)
    guard dialer.credentials.current == nil else { return found }
    let user = try access.userName
    let token = user == nil ? try LoginTokenFile.token(for: found) : nil
    // Check that credentials may be sent to these endpoints before prompting for a password.
    if user != nil || token != nil {
      try dialer.checkSecretsMayBeSent(for: found)
    }
    dialer.credentials.current = try CredentialResolver.credentials(user, found)
    dialer.credentials.setSource { CredentialResolver.reloaded(user, found) }
    return found
  }

  /// Returns `found`, preceded by fallback endpoints of the same cluster if none of `found`
  /// responds. `--endpoints` disables the fallback, so that users can test a specific node.
  /// - Parameter checksVIP: Whether to omit a discovered VIP that another cluster may hold.
  func usable(_ found: [Endpoint], checksVIP: Bool = true, dialer: Dialer) throws(CommandFailure)
    -> [Endpoint]
  {
    guard !hasEndpointsOption else { return found }
    if let known = Self.known.withLock({ $0[found] }) { return known }
    let others = EndpointFallback(
      found, local: LocalNodeLocator().nodes(at: found), saved: context?.members
    ).run(dialer: dialer)
    if let others {
      let lists = [found, others].map { $0.map(\.description).joined(separator: ", ") }
      Terminal.printError("cannot reach the cluster at \(lists[0]); using \(lists[1])")
    }
    // Keep the original endpoints too: a long watch or lock needs them if the fallback node fails.
    var usable = (others ?? []) + found
    guard checksVIP || isNamed else { return usable }
    if !isNamed {
      usable = try VIPHolderCheck(usable, sockets: TCPListener.all()).run(dialer: dialer) {
        Terminal.printError($0)
      }
    }
    Self.known.withLock { $0[found] = usable }
    return usable
  }

  /// Parses a comma-separated list of endpoints, whose default port is 7379.
  static func parse(_ text: String) throws(CommandFailure) -> [Endpoint] {
    let found = try items(of: text).map { item throws(CommandFailure) in
      let host = item.hasSuffix("/") ? item.dropLast() : item
      guard let endpoint = Endpoint(item) ?? Endpoint(host + ":7379") else {
        throw CommandFailure("'\(item)' is not a valid endpoint: use host:port", status: .usage)
      }
      return endpoint
    }
    guard !found.isEmpty else { throw CommandFailure("no endpoint given", status: .usage) }
    return found
  }

  private static func items(of list: String) -> [Substring] {
    list.split(separator: ",").map { $0.drop { $0 == " " } }
  }
}
