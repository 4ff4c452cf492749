public import ClientProtocol
internal import JSONText
public import RaftTypes

/// The settings for creating or replacing a service address (a floating IP). The server validates
/// them and supplies the defaults.
public struct ServiceAddressDefinition: Hashable, Sendable {
  private let address: String
  private let name: String?
  private let nodes: [NodeID]
  private let interface: String?
  private let check: String?
  private let rise: UInt64?
  private let fall: UInt64?
  private let hook: String?
  private let apart: String?
  // The following settings are stored as strings in the HTTP API's format, so that the CLI can pass
  // on its arguments and let the server parse them.
  package var policy: String?
  package var interval: String?
  package var timeout: String?
  package var failback: String?

  /// - Parameters:
  ///   - address: an IPv4 or IPv6 address.
  ///   - name: the service, which several addresses may share. Default: the address.
  ///   - policy: how the holder is chosen. Default: `spread`.
  ///   - nodes: the nodes that may hold it, preferred first. Default: all.
  ///   - interface: default: the interface on the address's network.
  ///   - check: a health check that each node runs against itself: `http://127.0.0.1:8080/health`,
  ///     `https://…`, `tcp://127.0.0.1:5432` or `program:NAME`.
  ///   - interval: the time between checks. Default: 1 s.
  ///   - timeout: a check that takes longer fails. Default: 1 s.
  ///   - rise: consecutive successes that make a node healthy. Default: 2.
  ///   - fall: consecutive failures that make a node unhealthy. Default: 3.
  ///   - hook: a program in each host's `addresses.programs`, run when it gains or loses the
  ///     address.
  ///   - failback: moves back to a preferred node that has been healthy this long. Default: never.
  ///   - apart: a service whose addresses must not share a node with this one.
  public init(
    _ address: String, name: String? = nil, policy: ServiceAddress.Policy? = nil,
    nodes: [NodeID] = [], interface: String? = nil, check: String? = nil,
    interval: Duration? = nil, timeout: Duration? = nil, rise: UInt64? = nil, fall: UInt64? = nil,
    hook: String? = nil, failback: Duration? = nil, apart: String? = nil
  ) {
    self.address = address
    self.name = name
    self.policy = policy?.rawValue
    self.nodes = nodes
    self.interface = interface
    self.check = check
    self.interval = interval.map { "\($0.milliseconds)ms" }
    self.timeout = timeout.map { "\($0.milliseconds)ms" }
    self.rise = rise
    self.fall = fall
    self.hook = hook
    self.failback = failback.map { "\($0.milliseconds)ms" }
    self.apart = apart
  }

  func writeMembers(to json: inout JSONWriter) {
    let texts: [(StaticString, String?)] = [
      ("address", address), ("name", name), ("policy", policy), ("interface", interface),
      ("check", check), ("interval", interval), ("timeout", timeout), ("hook", hook),
      ("failback", failback), ("apart", apart),
    ]
    for case (let name, let text?) in texts { json.member(name, text) }
    if let rise { json.member("rise", rise) }
    if let fall { json.member("fall", fall) }
    guard !nodes.isEmpty else { return }
    json.name("nodes")
    json.beginArray()
    for node in nodes { json.value(node.number) }
    json.endArray()
  }
}
