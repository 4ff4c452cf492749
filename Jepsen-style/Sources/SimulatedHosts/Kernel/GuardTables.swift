internal import Determinism
internal import NetworkTypes

/// The nftables tables of one guard process. The `arp` table fences ARP. The `inet` table fences
/// everything else, and has the load balancers.
struct GuardTables {
  struct Fence: Equatable {
    var isFull: Bool
    var forwarding: [PortForwardingRule]
    var openUntil: Instant?
    var isLifted = false
  }

  let owner: Int
  var fences = SortedMap<IPAddress, Fence>()
  var hasInet = true
  var hasARP = true
  /// Whether the tables were loaded from the output of `nft list ruleset`. They then pass nothing.
  var isCopy = false

  var isIntact: Bool { hasInet && hasARP && !isCopy }

  func isClosed(_ address: IPAddress, at now: Instant) -> Bool {
    fences[address].map { !$0.isLifted && (isCopy || $0.openUntil ?? now <= now) } ?? false
  }

  func blocksResolution(of address: IPAddress, at now: Instant) -> Bool {
    (address.family == .v4 ? hasARP : hasInet) && isClosed(address, at: now)
  }

  func blocksLocalTraffic(to address: IPAddress, at now: Instant) -> Bool {
    hasInet && isClosed(address, at: now)
  }

  func blocksRoutedTraffic(to address: IPAddress, at now: Instant) -> Bool {
    fences[address]?.isFull == true && blocksLocalTraffic(to: address, at: now)
  }

  func forwarding(of address: IPAddress) -> [PortForwardingRule] {
    hasInet && !isCopy ? fences[address]?.forwarding ?? [] : []
  }
}
