internal import ArgumentParser
internal import BinaryCodec
internal import ClientProtocol
internal import ClusterAdmin
internal import Determinism
internal import KeyValueClient
internal import NetworkTypes
internal import Synchronization

/// The endpoint and timeout options shared by all commands that contact a cluster.
struct ConnectionOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      "Comma-separated client endpoints, in order of preference.",
      discussion:
        """
        Default: $QUOIN_ENDPOINTS, or else the current context (see kvctl context). Without \
        either, kvctl uses the cluster started by kvctl cluster up, if it is running \
        (127.0.0.100:7379, 127.0.0.1:7381 to 7383). Otherwise it uses this machine's node on \
        port 7379.
        """,
      valueName: "host:port,…"))
  var endpoints: String?

  @Option(
    help: ArgumentHelp("Request timeout, including retries: 500ms, 5s, 1m.", valueName: "time"))
  var timeout: DurationArgument = DurationArgument(.seconds(5))

  @OptionGroup var access: TLSAndAuthOptions

  func resolved(dialer: Dialer) throws(CommandFailure) -> [Endpoint] {
    try access.resolve(endpoints, dialer: dialer)
  }

  /// Returns the endpoints even if the VIP is held by another cluster, so that commands such as
  /// `status` can report the conflict.
  func resolvedWithoutVIPCheck(dialer: Dialer) throws(CommandFailure) -> [Endpoint] {
    try access.resolveWithoutVIPCheck(endpoints, dialer: dialer)
  }

  /// Returns the endpoints from `endpoints` or $QUOIN_ENDPOINTS, falling back to this machine's
  /// cluster.
  static func resolveEndpoints(_ endpoints: String?, dialer: Dialer) throws(CommandFailure)
    -> [Endpoint]
  {
    let sockets = ListeningSocket.all()
    let explicit = try parseEndpoints(endpoints ?? Environment.current["QUOIN_ENDPOINTS"])
    let installed = InstalledNode.location
    let found = explicit ?? Self.defaultEndpoints(sockets, configured: installed?.endpoint)
    // Select certificates by the nodes' own addresses, because the VIP may be held by another
    // cluster with a different CA.
    let nodes = explicit ?? VIPHolderCheck(found, sockets: sockets).nodes
    dialer.encrypt(asNodesAt: nodes.isEmpty ? found : nodes, sockets)
    // A node that is restarting has no socket by which to find its certificates.
    if let installed, found == [installed.endpoint] {
      dialer.encrypt(asRunningNodeIn: installed.data)
    }
    if explicit == nil, !dialer.isEncrypted, InstalledNode.isAccessDenied {
      ExitHandler.hint.withLock { $0 = "on a member, run kvctl as root, or use kvctl login URL" }
    }
    if found.contains(where: \.isSecure), !dialer.isEncrypted {
      dialer.encrypt(ClientCertificates(ClientEncryption()))
    }
    return dialer.secured(found)
  }

  static func parseEndpoints(_ text: String?) throws(CommandFailure) -> [Endpoint]? {
    guard let text, !text.isEmpty else { return nil }
    var found: [Endpoint] = []
    for part in text.split(separator: ",") {
      let trimmed = part.drop { $0 == " " }
      let host = trimmed.hasSuffix("/") ? trimmed.dropLast() : trimmed
      guard let endpoint = Endpoint(trimmed) ?? Endpoint(host + ":7379") else {
        throw CommandFailure("'\(trimmed)' is not a valid endpoint: use host:port", status: .usage)
      }
      found.append(endpoint)
    }
    guard !found.isEmpty else { throw CommandFailure("no endpoint given", status: .usage) }
    return found
  }

  /// Returns the endpoints of this machine's cluster, used when none are specified. The list never
  /// mixes two clusters, because a write could then fail over to the wrong cluster.
  /// - Parameter configured: The installed node's endpoint, at which nothing listens while it
  ///   restarts.
  static func defaultEndpoints(_ sockets: [ListeningSocket], configured: Endpoint? = nil)
    -> [Endpoint]
  {
    let isLocal = Endpoint.localCluster.contains { endpoint in
      sockets.contains { socket in
        let isNode = socket.address.isUnspecified && socket.port != 7379
        return socket.port == endpoint.port
          && (isNode || socket.address == IPAddress(endpoint.host))
      }
    }
    guard !isLocal else { return Endpoint.localCluster }
    // Ignore IPv4 loopback addresses other than 127.0.0.1, because clusters on this machine use
    // them as virtual IPs.
    let first = IPAddress("127.0.0.1")
    let addresses = sockets.filter { $0.port == 7379 }.map(\.address).filter {
      !$0.isLoopback || $0 == first || $0.family == .v6
    }
    let installed = addresses.map { address in
      Endpoint(host: address.isUnspecified ? "127.0.0.1" : "\(address)", port: 7379)
    }
    guard installed.isEmpty else { return installed }
    return configured.map { [$0] } ?? Endpoint.localCluster
  }

  func configuration(dialer: Dialer) throws(CommandFailure) -> ClientConfiguration {
    var configuration = ClientConfiguration(
      toward: try resolved(dialer: dialer), deadline: timeout.duration, dialer: dialer)
    configuration.onOutage = { error in
      Terminal.printError(
        error.map { "retrying: \($0.message)" } ?? "the cluster is responding again")
    }
    return configuration
  }

  func client(dialer: Dialer) throws(CommandFailure) -> KeyValueClient {
    KeyValueClient(try configuration(dialer: dialer))
  }
}

/// A positive duration on the command line, such as `500ms`, `5s` or `1m`.
struct DurationArgument: ExpressibleByArgument, CustomStringConvertible, Sendable {
  let duration: Duration

  init(_ duration: Duration) { self.duration = duration }

  init?(argument: String) {
    let text = DurationText(argument)
    guard let length = text.realMilliseconds(defaultUnit: .seconds), length > 0,
      length < 1e6 * Double((text.unit ?? .seconds).rawValue)
    else { return nil }
    duration = .microseconds(Int64((length * 1000).rounded()))
  }

  var description: String {
    let milliseconds = duration / .milliseconds(1)
    return milliseconds < 1000 ? "\(Int(milliseconds))ms" : "\(Int(milliseconds / 1000))s"
  }
}

/// A duration on the command line that may also be zero.
struct WaitDurationArgument: ExpressibleByArgument, Sendable {
  let duration: Duration

  init?(argument: String) {
    if DurationText(argument).number.elementsEqual("0".utf8) {
      duration = .zero
    } else {
      guard let time = DurationArgument(argument: argument) else { return nil }
      duration = time.duration
    }
  }
}

enum OutputFormat: String, ExpressibleByArgument, CaseIterable, Sendable {
  case simple, json, table
}

struct OutputOptions: ParsableArguments {
  @Option(
    name: [.customShort("o"), .customLong("output")],
    help: "Output format: simple for plain text, json for programs, table for aligned columns.")
  var format: OutputFormat = .simple
}

/// A key given on the command line, with its escape sequences decoded.
struct KeyArgument: ExpressibleByArgument, CustomStringConvertible, Sendable {
  let bytes: Bytes

  init(bytes: Bytes) { self.bytes = bytes }

  init?(argument: String) {
    guard let bytes = try? EscapedText.parse(Array(argument.utf8)[...]) else { return nil }
    self.bytes = bytes
  }

  var description: String { EscapedText.string(bytes) }
}

/// A lock name and fencing token on the command line: `name@token`.
struct LockTokenArgument: ExpressibleByArgument, Sendable {
  let proof: LockGuard

  init?(argument: String) {
    guard let proof = LockGuard(headerText: argument) else { return nil }
    self.proof = proof
  }
}
