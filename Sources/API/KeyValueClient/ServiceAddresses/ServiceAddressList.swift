public import AddressDefinition
public import ClientProtocol
public import RaftTypes

/// The leader's view of the service addresses and of the nodes that can hold them.
///
/// A policy, reason or state from a newer server that this client does not recognize is reported as
/// nil.
public struct ServiceAddressList: Hashable, Sendable {
  /// The settings and current holder of one service address. The settings are documented in
  /// `ServiceAddressDefinition`.
  public struct Address: Hashable, Sendable {
    public internal(set) var address = ""
    public internal(set) var name = ""
    public internal(set) var policy: ServiceAddress.Policy?
    public internal(set) var nodes: [NodeID] = []
    public internal(set) var interface: String?
    public internal(set) var check: String?
    public internal(set) var hook: String?
    public internal(set) var apart: String?
    public internal(set) var failback: Duration?

    /// The node to which the address is assigned. `holder`, `since` and `reason` are all nil while
    /// the address is unassigned.
    public internal(set) var holder: NodeID?
    public internal(set) var since: LogTime?
    public internal(set) var reason: AssignmentReason?
    /// Whether the address is being served, and its standbys.
    public internal(set) var condition: ServiceAddressCondition?
    /// The time without service before the current assignment, if known.
    public internal(set) var downtime: Duration?
    /// Nil unless the address is pinned to its holder.
    public internal(set) var pin: AddressPinState?
    /// Whether the holder has no contact with a leader, as far as the responding node can see.
    public internal(set) var isHeldWithoutQuorum = false
    /// The nodes whose hosts may take the address without a quorum.
    public internal(set) var hosts: [NodeID] = []
    /// Whether a move or a removal is in progress.
    public internal(set) var isMoving = false
    /// How many more nodes can fail before none is left to hold the address.
    public internal(set) var toleratedFailures: UInt64 = 0
    /// Recent holders, oldest first.
    public internal(set) var history: [PastHolder] = []
    /// All settings.
    public internal(set) var definition: ServiceAddressDefinition?
    /// Identifies the definition for compare-and-swap.
    public internal(set) var version: String?
    /// Whether the address is listed only until its holder releases it.
    public internal(set) var isBeingRemoved = false
    /// The status of each load balancer.
    public internal(set) var balancers: [Balancer] = []
  }

  /// A period in which a node held an address.
  public struct PastHolder: Hashable, Sendable {
    public internal(set) var node = NodeID(0)
    /// Why the node got the address.
    public internal(set) var reason: AssignmentReason?
    public internal(set) var from = LogTime.zero
    public internal(set) var until = LogTime.zero
    /// The time without service before `from`, if known.
    public internal(set) var downtime: Duration?
  }

  /// A node to which service addresses (floating IPs) can be assigned.
  public struct Node: Hashable, Sendable {
    public internal(set) var id = NodeID(0)
    public internal(set) var isDrained = false
    /// The time since the node last reported its health, or nil if it has not reported to the
    /// current leader.
    public internal(set) var sinceLastReport: Duration?
    public internal(set) var health: [Health] = []

    package var isReporting: Bool { sinceLastReport.map { $0 < .seconds(2) } == true }
  }

  /// A node's health check result for one service address.
  public struct Health: Hashable, Sendable {
    public internal(set) var address = ""
    public internal(set) var state: ServiceHealth.State?
    /// A description of the problem; empty if there is none.
    public internal(set) var remark = ""
    /// The last line that a failed check program printed. Empty unless the caller is root.
    public internal(set) var output = ""

    package var explanation: String { remark + (output.isEmpty ? "" : ": \(output)") }
  }

  public let addresses: [Address]
  public let nodes: [Node]

  /// Finds an entry by its IP address, or by an unambiguous service or balancer name.
  public func address(_ addressOrName: String) throws(ClientError) -> Address {
    let all = addresses.map { $0.definition ?? ServiceAddressDefinition($0.address, name: $0.name) }
    return addresses[try AddressSelector.index(of: addressOrName, in: all)]
  }

  package func condition(of address: Address) -> ServiceAddressCondition {
    address.condition ?? ServiceAddressCondition(.unknown)
  }

  package var summaries: [AddressSummary] {
    addresses.filter { !$0.isBeingRemoved }.map { address in
      var summary = AddressSummary(
        address.address, name: address.name, condition(of: address), holder: address.holder)
      let backends = address.balancers.flatMap(\.backends).filter { !$0.isFallback }
      summary.backends = UInt64(backends.count)
      summary.failedBackends = UInt64(
        backends.count { $0.state == .down || $0.state == .noReturnPath })
      return summary
    }
  }

  package func isServing(_ address: Address) -> Bool { condition(of: address).state == .serving }
}
