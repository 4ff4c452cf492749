import Determinism
import NetworkTypes

/// What the kernel may still have of addresses that are no longer held. Each keeps the full fence
/// until nothing is left, even if its channel has ended.
struct ReleasedAddresses {
  private struct Remainder {
    /// The interface on which the address may still be configured.
    var link: Int32?
    /// The load balancers that are still installed. Removing one takes a transaction of its own.
    var forwarding: [PortForwardingRule]
    var hasFlows: Bool
    /// Whether other programs' translations may still send from the address.
    var hasForeignFlows: Bool
    var fenceUntil: Instant
  }

  private let kernel: any HostNetwork
  private var remainders = SortedMap<IPAddress, Remainder>()
  private(set) var deadline = Instant.distantFuture

  init(_ kernel: any HostNetwork) { self.kernel = kernel }

  var addresses: [IPAddress] { remainders.keys }

  func contains(_ address: IPAddress) -> Bool { remainders[address] != nil }

  func hasFlows(_ address: IPAddress) -> Bool { remainders[address]?.hasFlows == true }
  func isConfigured(_ address: IPAddress) -> Bool { remainders[address]?.link != nil }
  func forwarding(of address: IPAddress) -> [PortForwardingRule] {
    remainders[address]?.forwarding ?? []
  }

  /// Takes load balancers out of the desired rules, and returns whether there were any.
  @discardableResult
  mutating func discardForwarding(limit: Int = .max) -> Bool {
    var left = limit
    remainders.updateAll {
      let count = min(left, $1.forwarding.count)
      $1.forwarding.removeLast(count)
      left -= count
    }
    return left < limit
  }

  mutating func insert(
    _ address: IPAddress, on link: Int32?, forwarding: [PortForwardingRule] = [], hasFlows: Bool,
    wasHeld: Bool = false, fenceUntil: Instant
  ) {
    let old = remainders[address]
    remainders[address] = Remainder(
      link: link ?? old?.link, forwarding: forwarding, hasFlows: hasFlows || old?.hasFlows == true,
      hasForeignFlows: wasHeld || old?.hasForeignFlows == true,
      fenceUntil: max(fenceUntil, old?.fenceUntil ?? fenceUntil))
    deadline = min(deadline, fenceUntil, kernel.now() + Limits.cleanupDelay)
  }

  /// Hands the address to a new lease, and returns whether that inherits tracked flows.
  mutating func reclaim(_ address: IPAddress) throws(HostNetworkError) -> Bool {
    try removeFromLinks([address])
    return forget(address)
  }

  /// Like `reclaim`, but leaves the address on its interface, where the new lease has added it.
  mutating func forget(_ address: IPAddress) -> Bool {
    remainders.remove(address)?.hasFlows ?? false
  }

  /// Tries every address, even after a failure.
  mutating func removeFromLinks(_ addresses: some Sequence<IPAddress>) throws(HostNetworkError) {
    var failure: HostNetworkError?
    for address in addresses {
      guard let link = remainders[address]?.link else { continue }
      do throws(HostNetworkError) {
        try kernel.remove(address, from: link)
        remainders[address]?.link = nil
      } catch {
        failure = error
      }
    }
    if let failure { throw failure }
  }

  mutating func expedite() { deadline = .immediately }

  /// Takes one bounded step, and forgets the addresses that need no fence at `time`.
  /// The sources `inUse` keep their fence, because a rule may still give them to new flows.
  /// - Parameter isFenced: whether the rules are known to prevent new flows.
  mutating func clean(at time: Instant, isFenced: Bool, inUse: [IPAddress] = [], log: GuardLogger) {
    let configured = remainders.filter { $1.link != nil }.map(\.0)
    let isRemoved = log.attempt { () throws(HostNetworkError) in
      try removeFromLinks(configured.prefix(Limits.addressesPerStep))
    }
    if isRemoved, configured.count > Limits.addressesPerStep { return expedite() }
    if remainders.values.contains(where: { !$0.forwarding.isEmpty }) { return expedite() }
    let tracked = remainders.filter { ($1.hasFlows || $1.hasForeignFlows) && !inUse.contains($0) }
    let held = tracked.filter { $0.1.hasForeignFlows }.map(\.0)
    var (delay, hasForeignFlows) = (Limits.cleanupDelay, true)
    do throws(HostNetworkError) {
      if !tracked.isEmpty, try !kernel.deleteTrackedFlows(of: tracked.map(\.0), held: held) {
        delay = Limits.timeSlice
      } else {
        hasForeignFlows = false
        for (address, _) in tracked where isFenced { remainders[address]?.hasFlows = false }
      }
    } catch {
      // Without conntrack listing, assume that other programs have no flows. Our own stay pending.
      if error.isUnsupported { (delay, hasForeignFlows) = (Limits.repairPause, false) }
      if hasForeignFlows || tracked.contains(where: \.1.hasFlows) {
        log.writeOnce("a released address stays blocked for this host's containers: \(error)")
      }
    }
    for address in held { remainders[address]?.hasForeignFlows = hasForeignFlows }
    remainders.removeAll {
      $1.link == nil && !$1.hasFlows && !$1.hasForeignFlows && $1.fenceUntil <= time
    }
    deadline = remainders.isEmpty ? .distantFuture : kernel.now() + delay
  }
}
