internal import ClientProtocol
package import NetworkTypes

extension ServiceAddressDefinition {
  /// A load balancer on one port of a service address. A nil or empty setting has its default.
  public struct Balancer: Hashable, Sendable {
    /// The protocol that a balancer forwards.
    public enum Transport: String, CaseIterable, Hashable, Sendable { case tcp, udp }
    /// How packets reach a backend: translated, or unchanged for direct server return.
    public enum Mode: String, CaseIterable, Hashable, Sendable { case nat, direct }
    /// What stays on one backend: a connection, or all connections from a client address.
    public enum Affinity: String, CaseIterable, Hashable, Sendable {
      case connection = "none"
      case client
    }

    /// What happens to the TCP connections of a backend that goes down.
    public enum DownAction: String, CaseIterable, Hashable, Sendable {
      case keep, reset
    }

    /// Default: the name of the service address.
    public var name: String?
    public var port: UInt16
    /// Default: `tcp`.
    public var transport: Transport?
    /// Each is `IP:PORT`, or `IP:PORT=WEIGHT` with a weight from 0 to 1,000.
    public var backends: [String]
    /// The value of each key with this prefix is a further backend.
    public var backendPrefix: String?
    /// Default: `nat`.
    public var mode: Mode?
    /// Default: `connection`.
    public var affinity: Affinity?
    /// The `IP:PORT` that gets new connections while no backend is active.
    public var fallback: String?
    /// `tcp`, `none`, or the path of an HTTP check. Default: `tcp`, and `none` for UDP.
    public var backendCheck: String?
    /// Default: each backend's own port.
    public var backendCheckPort: UInt16?
    /// Whether an HTTP check uses TLS. The certificate is not verified.
    public var backendCheckTLS: Bool?
    /// The Host header and TLS server name of an HTTP check.
    public var backendCheckHost: String?
    /// Default: 1 s.
    public var backendCheckInterval: Duration?
    /// Default: 1 s.
    public var backendCheckTimeout: Duration?
    /// Default: 2.
    public var backendCheckRise: UInt64?
    /// Default: 3.
    public var backendCheckFall: UInt64?
    /// Default: `keep`.
    public var onBackendDown: DownAction?
    /// The weights that `undrain` restores, as `IP:PORT=WEIGHT`. An entry is ignored unless its
    /// backend has weight 0.
    public var drained: [String] = []
    package var unknownMembers: [String] = []

    public init(port: UInt16, transport: Transport? = nil, backends: [String] = []) {
      (self.port, self.transport, self.backends) = (port, transport, backends)
    }

    package var listener: ListenerPort { ListenerPort(port, isUDP: transport == .udp) }
    var defaultCheck: String { transport == .udp ? "none" : "tcp" }
  }
}

extension ServiceAddressDefinition.Balancer: DefinitionRecord {
  package static let fields: [DefinitionField<Self>] = [
    .init("name", \.name, "Balancer name, if not the service's.").schema("Label"),
    .init("port", required: \.port, "Port for clients: 1 to 65535.").schema("Port"),
    .init("protocol", \.transport, "Protocol to forward.").defaults(to: Transport.tcp),
    .init(
      "backends", list: \.backends, LoadBalancerConfig.maxBackends,
      "Each is IP:PORT or IP:PORT=WEIGHT. Weights are 0 (draining) to 1000."
    ).clears("drained"),
    .init("backend_prefix", \.backendPrefix, "Prefix of keys whose values are further backends."),
    .init("mode", \.mode, "Address translation or direct server return.").defaults(to: Mode.nat)
      .hidingDefault(),
    .init("affinity", \.affinity, "Whether a client address stays on one backend.")
      .defaults(to: Affinity.connection).hidingDefault(),
    .init("fallback", \.fallback, "IP:PORT to use while no backend is active."),
    .init("backend_check", \.backendCheck, "tcp, none or an HTTP path. Default: tcp; none for UDP.")
      .clears(
        "backend_check_port", "backend_check_tls", "backend_check_host", "backend_check_interval",
        "backend_check_timeout", "backend_check_rise", "backend_check_fall"),
    .init("backend_check_port", \.backendCheckPort, "Port to check, if not the backend's.")
      .schema("Port"),
    .init("backend_check_tls", \.backendCheckTLS, "Whether an HTTP check uses TLS.")
      .defaults(to: false).hidingDefault(),
    .init("backend_check_host", \.backendCheckHost, "Host header of an HTTP check."),
    .init("backend_check_interval", \.backendCheckInterval, "Backend check interval.")
      .defaults(to: CheckTiming().interval).hidingDefault(),
    .init("backend_check_timeout", \.backendCheckTimeout, "Backend check timeout.")
      .defaults(to: CheckTiming().timeout).hidingDefault(),
    .init("backend_check_rise", \.backendCheckRise, "Passed checks until a backend is up again.")
      .defaults(to: CheckTiming().rise).hidingDefault(),
    .init("backend_check_fall", \.backendCheckFall, "Failed checks until a backend is down.")
      .defaults(to: CheckTiming().fall).hidingDefault(),
    .init("on_backend_down", \.onBackendDown, "What happens to a failed backend's TCP connections.")
      .defaults(to: DownAction.keep).hidingDefault(),
    .init(
      "drained", list: \.drained, LoadBalancerConfig.maxBackends,
      "The weights to restore to drained backends, as IP:PORT=WEIGHT."
    ),
  ]
}
