internal import ClientProtocol
internal import Determinism
internal import NetworkTypes
internal import VirtualIP

/// Tracks which hosts hold each service address (floating IP). A host's kernel removes an expired
/// address even if the processes on that host are paused or have crashed.
struct ServiceAddressHolders {
  private struct Claim {
    let assignment: UInt64
    var until: Instant
    /// Whether the host's vipguard helper has died, so that the address will not be renewed and
    /// will expire.
    var isOrphan = false
  }

  // The service addresses that each host holds, by node index.
  private var claims: [SortedMap<IPAddress, Claim>]
  private(set) var moves = 0

  init(nodeCount: Int) { claims = Array(repeating: SortedMap(), count: nodeCount) }

  func holders(of address: IPAddress, at now: Instant) -> [Int] {
    claims.indices.filter { (claims[$0][address]?.until ?? now) > now }
  }

  /// Returns the assignment IDs of the unexpired service addresses on this node.
  func assignments(of nodeIndex: Int, at now: Instant) -> [UInt64] {
    claims[nodeIndex].values.filter { $0.until > now }.map(\.assignment)
  }

  mutating func open(_ address: IPAddress, _ nodeIndex: Int, _ assignment: UInt64, until: Instant) {
    claims[nodeIndex][address] = Claim(assignment: assignment, until: until)
    moves += 1
  }

  /// Extends the address's expiry time, provided that the node holds the address with this
  /// assignment ID.
  mutating func renew(_ address: IPAddress, _ nodeIndex: Int, _ assignment: UInt64, until: Instant)
  {
    guard claims[nodeIndex][address]?.assignment == assignment else { return }
    _ = claims[nodeIndex].update(address) {
      $0 = Claim(assignment: assignment, until: max($0.until, until))
    }
  }

  /// Makes all of the node's service addresses expire no later than `end`.
  mutating func endAll(_ nodeIndex: Int, by end: Instant) {
    claims[nodeIndex].updateAll { $1.until = min($1.until, end) }
  }

  mutating func orphanAll(_ nodeIndex: Int) { claims[nodeIndex].updateAll { $1.isOrphan = true } }

  func isOrphan(_ address: IPAddress, at now: Instant) -> Bool {
    holders(of: address, at: now).contains { claims[$0][address]?.isOrphan == true }
  }

  mutating func close(_ address: IPAddress, _ nodeIndex: Int) { claims[nodeIndex].remove(address) }
  mutating func closeAll(_ nodeIndex: Int) { claims[nodeIndex] = SortedMap() }
}

/// The state of a host's simulated vipguard helper, which adds and removes service addresses one at
/// a time.
struct SimulatedAddressGuard {
  /// Incremented whenever the vipguard helper restarts, so that actions sent to its previous
  /// process are dropped.
  var runID = 0
  var busyUntil = Instant(nanoseconds: 0)
  /// Addresses whose health check fails on this host.
  var unhealthy: [IPAddress] = []
  var assignments = SortedMap<IPAddress, AddressClaimState>()
  /// The addresses for which this host has run the hook program on acquiring the address, but not
  /// yet on releasing it.
  var hooked: [IPAddress] = []
  /// This host's copy of the service address table.
  var definitions = SortedMap<IPAddress, ServiceAddress>()
  /// For each service address that this host has acquired, the group of IP addresses that was added
  /// to the host with it.
  var claimed = SortedMap<IPAddress, [IPAddress]>()
  var isUnitStopping = false
  var hook = SimulatedAddressHook()
}
