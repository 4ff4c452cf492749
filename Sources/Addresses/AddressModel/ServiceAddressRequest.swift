internal import BinaryCodec
package import Determinism
package import NetworkTypes
package import RaftTypes

/// A request to the leader about service addresses.
package enum ServiceAddressRequest: Hashable, Sendable {
  /// Reads the status of all addresses and candidate nodes, for operators.
  case overview
  /// Reports a node's health and requests renewal of its assignments.
  case report(AddressCandidateReport)
  /// Pins (true) or releases (false) the address with this IP address or name on the receiving
  /// node, which must have no quorum. Never forwarded.
  case forcePin(String, Bool)
  /// Makes the receiving node take (true) or release (false) an address that needs no quorum.
  /// Never forwarded.
  case take(String, Bool)

  package var isForThisHost: Bool {
    switch self {
    case .forcePin, .take: true
    case .overview, .report: false
    }
  }
}

/// The response to a `ServiceAddressRequest`.
package enum ServiceAddressResponse: Hashable, Sendable {
  case overview(ServiceAddressOverview)
  /// The address assignments that the leader renewed, identified by `AddressAssignment.number`. A
  /// renewal is a short lease from the leader (a sublease), whose duration counts from the time at
  /// which the node sent its request. For an address that needs no quorum, another node's
  /// assignment is listed if the leader vouches that it is being served.
  case allowed([UInt64])
  /// Like `allowed`, with the addresses whose reported pins the node must release.
  case pinsRejected([IPAddress], allowed: [UInt64])
  /// The host has carried out a `forcePin` or `take` request for this address.
  case forced(IPAddress)
}

/// Whether a node is healthy enough to hold a service address, and if not, why.
public struct ServiceHealth: Hashable, Sendable {
  /// The health of a node with respect to one service address.
  public enum State: String, CaseIterable, Hashable, Sendable {
    case healthy
    /// The node's instance of the service fails its health check.
    case failing
    /// The node's host cannot configure the address.
    case unable
    /// There is no recent evidence. This makes no node eligible, and by itself evicts no holder.
    case unknown

    var code: UInt8 {
      switch self {
      case .healthy: 1
      case .failing: 2
      case .unable: 3
      case .unknown: 4
      }
    }
  }

  public var state: State
  /// A description of the problem for operators. Empty if healthy.
  public var remark: String
  /// The last line that a failed check program printed. Only root may see it, so it is never part
  /// of `remark`. Sent from feature level 7.
  package var output = ""
  /// Whether processes of the address's unit may run on the node outside a lease, so that no node
  /// may start the unit.
  package var blocksTakeover = false
  /// Whether the holder may still use an earlier group or stop timeout. Sent only in reports.
  package var isReconfiguring = false
  /// The number of load balancers that still have a backend, if the node is failing only because
  /// the others have none. Sent only in reports.
  package var servedPorts: UInt8 = 0
  /// Whether probes show that clients are not served, although `state` is unknown so that the
  /// address stays. Sent only in reports.
  package var isUnreachable = false
  /// A problem on this host that does not stop the address yet. Not sent to the leader.
  package var warning: String?

  public init(_ state: State, _ remark: String = "") {
    self.state = state
    self.remark = remark
  }
}

extension ServiceHealth.State: ByteCodedEnum { package static let codeName = "health" }

extension SortedMap<IPAddress, ServiceHealth> {
  package var withoutOutput: Self {
    var copy = self
    copy.updateAll { _, health in health.output = "" }
    return copy
  }
}

/// The periodic status report that a node sends to the leader if it is eligible to hold service
/// addresses. The report also renews the node's leases on its assigned addresses, so it is sent
/// several times per lease period.
package struct AddressCandidateReport: Hashable, Sendable {
  /// A random ID chosen at each process start, so that the leader can detect a restart.
  package var runID: UInt64
  /// How long the node may keep serving an address after its last renewal request.
  package var releaseDelay: TimeSpan
  /// The address assignments that the node has released, by `AddressAssignment.number`.
  package var released: [UInt64] = []
  /// The node's health for each address. The node cannot hold addresses that are not listed.
  package var health = SortedMap<IPAddress, ServiceHealth>()
  /// `health` reflects the address definitions up to this log index.
  package var appliedIndex = LogIndex.zero
  /// False if the node only reports that it never holds addresses.
  package var servesAddresses = true
  /// Whether the node is about to stop, and hands over its addresses.
  package var isLeaving = false
  /// The host's pins. Those of unlisted addresses are unknown.
  package var pins = SortedMap<IPAddress, HostPin>()
  /// What the host knows about the addresses for which it is a candidate on the segment.
  package var views = SortedMap<IPAddress, SegmentView>()

  package init(runID: UInt64, releaseDelay: TimeSpan) {
    self.runID = runID
    self.releaseDelay = releaseDelay
  }
}

/// The service address table and the leader's view of the candidate nodes.
package struct ServiceAddressOverview: Hashable, Sendable {
  /// A node that is eligible to hold service addresses.
  package struct Candidate: Hashable, Sendable {
    package let node: NodeID
    package let isDrained: Bool
    /// Time since the leader last received a report from the node, or nil if there was none in this
    /// term.
    package let reportAgeMilliseconds: UInt64?
    package let health: SortedMap<IPAddress, ServiceHealth>

    package init(
      node: NodeID, isDrained: Bool, reportAgeMilliseconds: UInt64?,
      health: SortedMap<IPAddress, ServiceHealth>
    ) {
      self.node = node
      self.isDrained = isDrained
      self.reportAgeMilliseconds = reportAgeMilliseconds
      self.health = health
    }
  }

  /// A service address and its remaining failure tolerance.
  package struct AddressStatus: Hashable, Sendable {
    package var entry: ServiceAddressEntry
    /// How many more nodes can fail before none is left to hold the address.
    package let mayFail: UInt64
    package var condition = ServiceAddressCondition(.unknown)
    /// The holder's recent status of each load balancer. Empty if there is none.
    package var balancers: [BalancerStatus] = []
    package var pin: AddressPinState?
    /// Whether the holder has no contact with a leader, as far as the responding node can see.
    package var isWithoutQuorum = false

    package init(entry: ServiceAddressEntry, mayFail: UInt64) {
      self.entry = entry
      self.mayFail = mayFail
    }
  }

  /// One status for each service address.
  package let lines: [AddressStatus]
  package let candidates: [Candidate]

  package init(lines: [AddressStatus], candidates: [Candidate]) {
    self.lines = lines
    self.candidates = candidates
  }
}
