import Determinism
package import NetworkTypes
internal import ProcessSupport
import Synchronization

/// Whether the kernel can run load balancers, found by trying a sample of each kind.
///
/// The kernel loads modules inside the first netlink call that needs them, which can take longer
/// than the VIP's lease. The samples make it do so before any lease exists.
package final class BalancerSupport: Sendable {
  private struct Kind: Hashable {
    let family: IPAddress.Family
    let isDirect: Bool
  }

  private let failures = Mutex<[Kind: (reason: String, retryAt: Instant)]>([:])

  /// Blocks until the samples have been tried.
  package init(families: Set<IPAddress.Family>) {
    // Releasing any address lists its sockets and flows. Their failures are reported then.
    _ = try? TCPConnections.flows(to: Self.address(.v4, 1))
    _ = try? Self.listFlows()
    for family in families {
      for isDirect in [false, true] { test(Kind(family: family, isDirect: isDirect)) }
      // A balancer without backends rejects connections where the kernel can, or else drops them.
      try? Self.check(Kind(family: family, isDirect: false), hasBackend: false)
    }
  }

  /// Why such a balancer cannot run, or nil. A failed sample is tried again from time to time, on
  /// another thread.
  package func problem(_ family: IPAddress.Family, isDirect: Bool) -> String? {
    let kind = Kind(family: family, isDirect: isDirect)
    return failures.withLock { failures in
      guard let failure = failures[kind] else { return nil }
      if BootClock.now() >= failure.retryAt,
        DedicatedThread.start("sample", { self.test(kind) }) == 0
      {
        failures[kind]?.retryAt = .distantFuture
      }
      return failure.reason
    }
  }

  private func test(_ kind: Kind) {
    var reason: String?
    do {
      try Self.check(kind, hasBackend: true)
      if !kind.isDirect { try Self.listFlows() }
    } catch {
      let modules =
        kind.isDirect
        ? "nft_dup_ipv\(kind.family.rawValue) nft_limit"
        : "nft_nat nft_chain_nat nf_conntrack_netlink"
      reason =
        "this kernel cannot run a load balancer in \(kind.isDirect ? "direct" : "NAT") mode "
        + "(\(error)); let it load these modules: nft_hash \(modules)"
    }
    failures.withLock { $0[kind] = reason.map { ($0, BootClock.now() + Limits.sampleRetryPause) } }
  }

  private static func listFlows() throws(NetworkError) {
    let listing = NetlinkListing("list tracked connections")
    try listing.start(TrackedFlow.listRequest(onlyDNAT: false))
    _ = try TrackedFlow.next(in: listing)
  }

  private static func check(_ kind: Kind, hasBackend: Bool) throws(NetworkError) {
    let (owner, address) = (GuardID.random(), address(kind.family, 1))
    let fence = FenceRules(of: owner)
    let backend = PortForwardingRule.Target(Self.address(kind.family, 2), port: 1)
    var rule = PortForwardingRule(
      port: 1, isUDP: false, seed: 0, targets: [backend], buckets: hasBackend ? [0] : [])
    rule.isDirect = kind.isDirect
    var batch = NFTablesBatch(fence.inet)
    fence.addTables(in: &batch)
    if kind.isDirect {
      let hooks = DirectHooks(family: kind.family, owner: owner)
      var balancer = DirectBalancer(id: 1, address, rule)
      balancer.update(to: rule, keeping: []) { 1 }
      hooks.add(in: &batch)
      balancer.write(replacing: nil, in: &batch)
      hooks.update(address, from: [], to: [balancer], in: &batch)
    } else {
      let balancer = LoadBalancerRules(address: address, rule: rule)
      LoadBalancerDispatch.addHooks(in: &batch)
      balancer.set(replacing: nil, canReject: true, in: &batch)
      LoadBalancerDispatch.update(address, to: [balancer], isNew: true, in: &batch)
    }
    // Without its last message, the kernel checks a batch and then discards it, as for `nft -c`.
    try NetlinkSocket(.netfilter).request(batch.messages.dropLast(), "add a sample's rules")
  }

  /// An address for documentation (RFC 5737, RFC 3849).
  private static func address(_ family: IPAddress.Family, _ host: Int) -> IPAddress {
    guard let address = IPAddress(family == .v4 ? "192.0.2.\(host)" : "2001:db8::\(host)") else {
      preconditionFailure("BalancerSupport: invalid sample address")
    }
    return address
  }
}
