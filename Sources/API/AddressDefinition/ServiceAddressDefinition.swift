public import ClientProtocol
public import RaftTypes

/// All settings of a service address (a floating IP). A nil or empty setting has its default.
public struct ServiceAddressDefinition: Hashable, Sendable {
  /// What happens to an address whose hook fails.
  public enum HookFailure: String, CaseIterable, Hashable, Sendable { case move, ignore }

  /// Whether other members test the address as a client would.
  public enum Probe: String, CaseIterable, Hashable, Sendable {
    case on, off
  }

  /// Whether the address is given up without a quorum, or may then have two holders.
  public enum Quorum: String, CaseIterable, Hashable, Sendable { case required, optional }

  /// An IPv4 or IPv6 address.
  public var address: String
  /// The service, which several addresses may share. Default: the address.
  public var name: String?
  /// How the holder is chosen. Default: `spread`.
  public var policy: ServiceAddress.Policy?
  /// The nodes that may hold the address, preferred first. Default: all.
  public var nodes: [NodeID]
  /// Default: the interface on the address's network.
  public var interface: String?
  /// A health check that each node runs against itself: `http://127.0.0.1:8080/health`,
  /// `https://…`, `tcp://127.0.0.1:5432`, `process:NAME` or `program:NAME ARGUMENT…`.
  public var check: String?
  /// Further checks that must also pass. They have the same forms and timing as `check`.
  public var extraChecks: [String] = []
  /// The time between checks. Default: 1 s.
  public var interval: Duration?
  /// A check that takes longer fails. Default: 1 s.
  public var timeout: Duration?
  /// Consecutive successes that make a node healthy. Default: 2.
  public var rise: UInt64?
  /// Consecutive failures that make a node unhealthy. Default: 3.
  public var fall: UInt64?
  /// A program in each host's `addresses.programs`, run when it gains or loses the address.
  public var hook: String?
  /// Default: `move`.
  public var hookFailure: HookFailure?
  /// Default: 10 s.
  public var hookTimeout: Duration?
  /// How often the holder runs the hook with `verify`. Default: never.
  public var verifyInterval: Duration?
  /// Moves back to a preferred node that has been healthy this long. Default: never.
  public var failback: Duration?
  /// A service whose addresses must not share a node with this one.
  public var apart: String?
  /// A systemd service that runs only on the holder.
  public var unit: String?
  /// The time until a stopping unit is killed. Default: 3 s.
  public var stopTimeout: Duration?
  /// The time for a started unit to pass its network check. Default: 30 s.
  public var startGrace: Duration?
  /// Addresses that always move with this one.
  public var group: [String] = []
  /// A floating address on the backends' network, which the balancers use as their source.
  public var source: String?
  /// Default: `on`.
  public var probe: Probe?
  /// Default: `required`.
  public var quorum: Quorum?
  /// At most 16, each with its own port and protocol.
  public var balancers: [Balancer] = []
  package var unknownMembers: [String] = []

  /// Sets the most common properties.
  public init(
    _ address: String, name: String? = nil, policy: ServiceAddress.Policy? = nil,
    nodes: [NodeID] = [], interface: String? = nil, check: String? = nil,
    interval: Duration? = nil, timeout: Duration? = nil, rise: UInt64? = nil, fall: UInt64? = nil,
    hook: String? = nil, failback: Duration? = nil, apart: String? = nil
  ) {
    (self.address, self.name, self.policy) = (address, name, policy)
    (self.nodes, self.interface, self.check) = (nodes, interface, check)
    (self.interval, self.timeout, self.rise, self.fall) = (interval, timeout, rise, fall)
    (self.hook, self.failback, self.apart) = (hook, failback, apart)
  }
}

extension ServiceAddressDefinition: DefinitionRecord {
  package static let fields: [DefinitionField<Self>] = [
    .init("address", required: \.address, "The floating IP address.").schema("IPAddress"),
    .init("name", \.name, "Service name, shared by all addresses of a service.").schema("Label"),
    .init("policy", \.policy, "Placement policy.").defaults(to: ServiceAddress.Policy.spread)
      .schema("AddressPolicy"),
    .init("nodes", list: \.nodes, Limits.nodes, "IDs of the eligible nodes, preferred first.")
      .schema("ID"),
    .init("interface", \.interface, "Network interface, if not the one in the address's subnet.")
      .schema("Interface"),
    .init(
      "check", \.check,
      "http(s)://127.0.0.1:PORT/PATH, tcp://127.0.0.1:PORT, process:NAME or program:NAME [ARG…]."
    ).clears("extra_checks", "interval", "timeout", "rise", "fall", "start_grace"),
    .init(
      "extra_checks", list: \.extraChecks, ServiceAddressOptions.maxExtraProbes,
      "Further checks that must also pass, with the same timing."),
    .init("interval", \.interval, "Health check interval.").defaults(to: CheckTiming().interval),
    .init("timeout", \.timeout, "Health check timeout.").defaults(to: CheckTiming().timeout),
    .init("rise", \.rise, "Passed checks until healthy.").defaults(to: CheckTiming().rise),
    .init("fall", \.fall, "Failed checks until unhealthy.").defaults(to: CheckTiming().fall),
    .init("hook", \.hook, "Program to run after a node gains or releases the address.")
      .clears("hook_failure", "hook_timeout", "verify_interval").schema("Label"),
    .init("hook_failure", \.hookFailure, "Whether a failed hook moves the address.")
      .defaults(to: HookFailure.move),
    .init("hook_timeout", \.hookTimeout, "Hook timeout.")
      .defaults(to: Duration(span: ServiceAddressOptions.defaultHookTimeout)),
    .init("verify_interval", \.verifyInterval, "How often the holder runs the hook with verify."),
    .init("failback", \.failback, "Move back to a preferred node once it is healthy this long."),
    .init("apart", \.apart, "Never share a node with an address of this service.").schema("Label"),
    .init("unit", \.unit, "systemd service to run on the holder.")
      .clears("stop_timeout", "start_grace"),
    .init("stop_timeout", \.stopTimeout, "Time until a stopping unit is killed.")
      .defaults(to: defaultStopTimeout),
    .init("start_grace", \.startGrace, "Time for a started unit to pass its network check.")
      .defaults(to: Duration(span: ServiceAddressOptions.defaultStartGrace)).hidingDefault(),
    .init(
      "group", list: \.group, ServiceAddressOptions.maxGroupedAddresses,
      "Addresses that always move with this one."
    ).schema("IPAddress"),
    .init("source", \.source, "Floating source address on the backends' network.")
      .schema("IPAddress"),
    .init("probe", \.probe, "Whether other members test the address as a client would.")
      .defaults(to: Probe.on).hidingDefault(),
    .init(
      "quorum", \.quorum,
      "If optional, it fails over without a quorum, but a partition can cause two holders."
    ).defaults(to: Quorum.required).hidingDefault(),
  ]

  static let defaultStopTimeout = Duration.seconds(3)
}
