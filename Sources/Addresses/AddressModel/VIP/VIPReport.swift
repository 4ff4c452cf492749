public import RaftTypes

/// One node's current view of the virtual IP, as shown by `/v1/vip` and `kvctl vip`.
public struct VIPReport: Hashable, Sendable {
  /// How the node binds the virtual IP. The raw value is the name used in JSON.
  public enum Mode: String, CaseIterable, Hashable, Sendable {
    case none, loopback, interface, command
  }

  /// An address conflict: another host announced the virtual IP.
  public struct Conflict: Hashable, Sendable {
    /// The other host's MAC address.
    public var hardware: String
    public var millisecondsAgo: UInt64

    public init(hardware: String, millisecondsAgo: UInt64) {
      self.hardware = hardware
      self.millisecondsAgo = millisecondsAgo
    }
  }

  public var mode: Mode
  /// The `address:port` pairs that clients connect to.
  public var endpoints: [String]
  /// Nil if the virtual IP is not configured on a network interface.
  public var interface: String?
  /// The mechanism that removes the address if the node's processes freeze; `none` until it is
  /// known.
  public var tier: FencingTier
  /// Why a stronger fencing tier is unavailable, or why the address cannot be held. Empty if there
  /// is no problem.
  public var remark: String
  /// The interface's MAC address, or nil until the vipguard helper has reported it.
  public var hardware: String?
  /// The term in which this node holds the address, or nil if it does not hold it.
  public var heldTerm: Term?
  /// Time until the kernel expires the address lease unless it is renewed, or nil if there is no
  /// lease.
  public var leaseLeftMilliseconds: UInt64?
  /// Time since this node last announced the address, or nil if it never has.
  public var announcedMillisecondsAgo: UInt64?
  /// The number of address conflicts detected since the process started.
  public var conflicts: UInt64
  public var lastConflict: Conflict?

  /// Creates the report of a node without a virtual IP.
  public init() {
    mode = .none
    endpoints = []
    tier = .none
    remark = ""
    conflicts = 0
  }
}
