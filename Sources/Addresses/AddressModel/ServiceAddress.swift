internal import BinaryCodec
public import Determinism
public import NetworkTypes
public import RaftTypes

/// An operator-defined floating IP for a service, held by one node at a time.
public struct ServiceAddress: Hashable, Sendable {
  /// The rule for choosing the node that holds a service address.
  public enum Policy: String, CaseIterable, Hashable, Sendable {
    /// The Raft leader holds the address.
    case leader
    /// Any node may hold the address. Addresses with the same service name are spread evenly over
    /// the nodes.
    case spread
    /// Each node holds at most one of the addresses with the same service name. Surplus addresses
    /// stay unassigned.
    case pool
    /// The address is held by the node whose health check passes. It stays unassigned while the
    /// check fails on every node.
    case follow

    var code: UInt8 {
      switch self {
      case .leader: 1
      case .spread: 2
      case .pool: 3
      case .follow: 4
      }
    }
  }

  public var address: IPAddress
  /// The service's name, shared by all of its addresses.
  public var name: String
  public var policy: Policy
  /// The network interface for the address. If nil, each host uses the interface whose subnet
  /// contains the address.
  public var interface: String?
  /// The eligible nodes in order of preference. If empty, every node that serves addresses is
  /// eligible.
  public var nodes: [NodeID]
  /// The health check that a node must pass to hold the address. If nil, every running node counts
  /// as healthy.
  public var check: HealthCheck?
  /// The name of a program to run after the address is acquired or released. Each host resolves the
  /// name through its `addresses.programs` setting.
  public var hook: String?
  /// How long a preferred node must be healthy again before the address moves back to it. Nil
  /// disables failback.
  public var failback: TimeSpan?
  /// Anti-affinity: the name of another service whose addresses must not be on the same node as
  /// this address.
  public var apart: String?
  package var options = ServiceAddressOptions()

  /// The primary address, followed by the group and the source address, which fail over with it.
  package var addresses: [IPAddress] {
    [address] + options.group + (options.source.map { [$0] } ?? [])
  }

  /// The probes that must all pass. They share the timing of `check`.
  package var probes: [HealthCheck.Probe] { check.map { [$0.probe] + options.extraProbes } ?? [] }

  /// Whether `other` is another service that has one of the same addresses, or the same unit.
  package func conflicts(with other: ServiceAddress) -> Bool {
    let sharesUnit = options.unit != nil && other.options.unit?.name == options.unit?.name
    return other.address != address
      && (sharesUnit || other.addresses.contains(where: addresses.contains))
  }

  /// Whether two holders would do no harm: no unit or role makes one host special.
  package var isStateless: Bool { options.unit == nil && [.spread, .pool].contains(policy) }

  /// Whether `nodes` lets the node hold the address.
  package func allows(_ node: NodeID) -> Bool { nodes.isEmpty || nodes.contains(node) }

  public init(_ address: IPAddress, name: String, policy: Policy) {
    self.address = address
    self.name = name
    self.policy = policy
    nodes = []
  }
}

extension ServiceAddress.Policy: ByteCodedEnum { package static let codeName = "policy" }

/// A periodic check of a node's local instance of a service.
public struct HealthCheck: Hashable, Sendable {
  /// The test that a health check performs, always against the local host.
  public enum Probe: Hashable, Sendable {
    /// Passes if a TCP connection can be established.
    case tcp(IPAddress, port: UInt16)
    /// Passes if `GET path` returns a status from 200 to 399.
    case http(IPAddress, port: UInt16, path: String)
    /// Like `http`, over TLS. The certificate is not verified, because the connection never leaves
    /// the host.
    case https(IPAddress, port: UInt16, path: String)
    /// Passes if the named program in the host's `addresses.programs` exits with status 0.
    case program(String, arguments: [String] = [])
    /// Passes if a process with this name is running.
    case process(String)

    /// Whether the probe can pass only while the service runs. A program may test anything.
    package var needsRunningService: Bool { if case .program = self { false } else { true } }
  }

  public var probe: Probe
  public var interval = TimeSpan.seconds(1)
  /// A probe that takes longer than this counts as failed.
  public var timeout = TimeSpan.seconds(1)
  /// `rise` consecutive successes mark a service healthy; `fall` consecutive failures mark it
  /// unhealthy.
  public var rise: UInt8 = 2
  public var fall: UInt8 = 3

  public init(_ probe: Probe) { self.probe = probe }
}

/// The assignment of a service address to a node. One Raft log entry starts the assignment, and a
/// later one ends it.
package struct AddressAssignment: Hashable, Sendable {
  /// The assignment's ID: the index of the log entry that created it. Later assignments therefore
  /// have larger numbers.
  package var number: UInt64
  package var node: NodeID
  /// The random ID that the holder's process chose at startup. A restarted process has a new ID, so
  /// it does not inherit the assignment.
  package var runID: UInt64
  /// How long the holder may keep serving the address after its last renewal request, even if its
  /// process hangs or crashes.
  package var releaseDelay: TimeSpan
  package var since: LogTime
  package var reason: AssignmentReason
  /// Whether the leader has revoked the assignment, so that the node must release the address.
  package var isRevoked = false
  /// The time from the last evidence that an earlier holder served the address to this assignment.
  /// Nil if the leader had no evidence.
  package var downtime: TimeSpan?
  /// Settings of earlier definitions that the holder may still use.
  package var retired: RetiredSettings?
  package var pin: AddressPin?
  /// The fencing token for hooks. Nil if the assignment was made below feature level 7, where
  /// `number` is the token.
  package var token: UInt64?

  package var fencingToken: UInt64 { token ?? number }

  package init(
    number: UInt64, node: NodeID, runID incarnation: UInt64, releaseDelay: TimeSpan, since: LogTime,
    reason: AssignmentReason
  ) {
    self.number = number
    self.node = node
    self.runID = incarnation
    self.releaseDelay = releaseDelay
    self.since = since
    self.reason = reason
  }
}

/// Why an address was given to a node.
public enum AssignmentReason: String, CaseIterable, Hashable, Sendable {
  /// The address was unassigned.
  case free
  /// The previous holder's process exited or stopped reporting to the leader.
  case lost
  /// The holder's service failed its check, or its host could not hold the address.
  case unhealthy
  /// An operator moved the address or drained the previous holder.
  case requested = "asked"
  /// The address's placement policy prefers the new holder.
  case policy
  /// The hosts elected the holder on the address's network segment.
  case segment
  /// The node held the address while it had no quorum.
  case noQuorum = "no-quorum"
  /// The node held the address at the same time as another one. Only in the history.
  case overlap = "second-holder"

  var code: UInt8 {
    switch self {
    case .free: 1
    case .lost: 2
    case .unhealthy: 3
    case .requested: 4
    case .policy: 5
    case .segment: 6
    case .noQuorum: 7
    case .overlap: 8
    }
  }
}

extension AssignmentReason: ByteCodedEnum { package static let codeName = "reason" }

/// An address assignment that has ended.
package struct PastAddressAssignment: Hashable, Sendable {
  package let node: NodeID
  package let reason: AssignmentReason
  package let from: LogTime
  package let until: LogTime
  package var downtime: TimeSpan?
}

/// The replicated state of one service address.
package struct ServiceAddressEntry: Hashable, Sendable {
  package var service: ServiceAddress
  package var hold: AddressAssignment?
  /// The node to which an operator has requested to move the address.
  package var requestedHolder: NodeID?
  /// Whether the address is being removed. The entry is deleted once the address is unassigned.
  package var isLeaving = false
  /// Nil unless some host may take the address without a quorum.
  package var roster: SegmentRoster?
  /// The most recent past assignments, oldest first.
  package private(set) var past: [PastAddressAssignment] = []

  package init(_ service: ServiceAddress) { self.service = service }

  init(_ service: ServiceAddress, past: [PastAddressAssignment]) {
    self.service = service
    self.past = past
  }

  /// How long the unit may outlive the holder's lease.
  package var stopTimeout: TimeSpan {
    .seconds(UInt64(max(service.options.unit?.stopSeconds ?? 0, hold?.retired?.stopSeconds ?? 0)))
  }

  /// Ends the current assignment, if any.
  package mutating func end(at time: LogTime) {
    guard let hold else { return }
    record(
      PastAddressAssignment(
        node: hold.node, reason: hold.reason, from: hold.since, until: time, downtime: hold.downtime
      ))
    self.hold = nil
  }

  mutating func record(_ assignment: PastAddressAssignment) {
    past = past.suffix(Limits.pastAssignments - 1) + [assignment]
  }

  /// Records an outage that lasted `downtime` and ended at `time`. The history shows the current
  /// assignment as ending before the outage and starting again after it. An address that needs no
  /// quorum was served meanwhile, so that time becomes a period of its own.
  package mutating func resume(after downtime: TimeSpan, at time: LogTime) {
    guard var resumed = hold else { return }
    let start = time.milliseconds - min(time.milliseconds, downtime.milliseconds)
    let lapse = max(resumed.since, LogTime(milliseconds: start))
    if !isOnSegment || lapse > resumed.since { end(at: lapse) }
    (resumed.since, resumed.reason, resumed.downtime) = (time, .lost, downtime)
    if isOnSegment {
      record(PastAddressAssignment(node: resumed.node, reason: .noQuorum, from: lapse, until: time))
      (resumed.reason, resumed.downtime) = (.segment, nil)
    }
    hold = resumed
  }
}
