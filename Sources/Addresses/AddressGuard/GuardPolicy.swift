import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes

/// The state machine for the floating IPs of one kvnode connection.
///
/// kvnode decides which node holds the addresses, but vipguard enforces for how long. Each address
/// has a fence: nftables rules that let its traffic pass only while the fence is open. The fence is
/// never open past the deadline of the last lease renewal. Everything is removed when the
/// connection ends.
///
/// Each claim carries a term: the Raft term for the VIP, or the assignment's ID for a service
/// address.
///
/// Invariants:
/// - A fence is open only while `holding` is set.
/// - An address exists on the host only between the `addOrRenew` and `remove` calls of one claim.
/// - A claim with a lower term than an earlier claim is rejected.
/// - Either all addresses are held, or none.
final class GuardPolicy<Kernel: HostNetwork> {
  /// The kernel did not confirm that an address was released. The process must exit and rely on the
  /// kernel to expire the address and close its nftables fence.
  struct AddressReleaseError: Error { let reason: HostNetworkError }

  /// A kvnode that has completed the handshake.
  struct ConnectedNode {
    let hello: GuardHello
    /// The status of each address, in the same order as `hello.addresses`.
    let statuses: [GuardedAddressStatus]
    var nextRulesCheck: Instant
    var phase = AddressClaimPhase.free
    /// The most recent conflict probe.
    var probe: ConflictProbe?
    /// Conflict detection that is in progress.
    var detection: (probesLeft: Int, next: Instant)?
  }

  enum AddressClaimPhase: Hashable {
    case free
    /// A claim is waiting for responses to the conflict probe.
    case probing(Term, until: Instant)
    case holding(ActiveAddressLease)
  }

  struct ConflictProbe: Hashable {
    let sentAt: Instant
    /// The MAC address of the host that responded, if any.
    var response: HardwareAddress?
  }

  struct ActiveAddressLease: Hashable {
    let term: Term
    /// The end of the lease.
    var until: Instant
    let since: Instant
    /// The earliest time at which to refresh the addresses' lifetime in the kernel. A refresh is
    /// due once a third of the lifetime has passed.
    var renewLifetimeAt: Instant
    /// How many of the announcements scheduled in `Limits.announcements` have been sent.
    var announced = 0
    var announceAt: Instant
    var probeAt: Instant
    var reassertions = 0
    var defended: Instant?
    var lastConflict: ReportedAddressConflict?
    /// The previous holder's connections that still need a tickle ACK.
    var pendingTickles: [Flow] = []
  }

  struct ReportedAddressConflict: Hashable {
    let otherHost: HardwareAddress
    let at: Instant
  }

  let kernel: Kernel
  var client: ConnectedNode?
  /// The highest term in which kvnode has claimed the addresses, and the cluster that the term
  /// belongs to.
  private(set) var newest: (cluster: ClusterID, term: Term)?

  private let claimedTerms: LatestClaimTermByAddress

  /// - Parameter claimedTerms: the latest term in which each address was claimed. The caller keeps
  ///   it, so that it survives when kvnode reconnects and gets a new policy.
  init(kernel: Kernel, claimedTerms: LatestClaimTermByAddress = LatestClaimTermByAddress()) {
    self.kernel = kernel
    self.claimedTerms = claimedTerms
  }

  /// Whether this host currently holds the connection's addresses.
  var isHolding: Bool { holding != nil }

  var holding: ActiveAddressLease? {
    if case .holding(let holding) = client?.phase { holding } else { nil }
  }

  /// When `tick` must be called next.
  var nextDeadline: Instant {
    guard let client else { return .distantFuture }
    return min(client.nextRulesCheck, phaseDeadline(of: client))
  }

  private func phaseDeadline(of client: ConnectedNode) -> Instant {
    switch client.phase {
    case .free: return client.detection?.next ?? .distantFuture
    case .probing(_, let until):
      return min(until, (client.probe?.sentAt ?? until) + Limits.probeTimeout)
    case .holding(let holding):
      guard holding.pendingTickles.isEmpty else { return Instant(nanoseconds: 0) }
      return min(holding.until, holding.announceAt, holding.probeAt)
    }
  }

  /// Handles one request from kvnode. If the returned replies include `unusable`, the caller must
  /// close the connection after sending them.
  func receive(_ request: GuardRequest) throws(AddressReleaseError) -> [GuardReply] {
    if let hello = request.hello { return handleHello(hello) }
    guard client != nil else {
      return [.unusable("protocol error: request received before the handshake")]
    }
    switch request {
    case .hello, .serve: return []
    case .probe:
      sendProbe()
      return []
    case .detect:
      client?.detection = (Limits.detectionProbes, kernel.now())
      return []
    case .forward(let forwarding):
      guard let entry = client?.hello.addresses.first else { return [] }
      do throws(HostNetworkError) { try kernel.forward(forwarding, at: entry) } catch {
        return [.unusable(error.description)]
      }
      return []
    case .claim(let term, let until): return try claim(term, until: until)
    case .renew(let term, let until): return try renew(term, until: until)
    case .release(let term):
      try releaseAddresses(resetting: true)
      return [.released(term)]
    case .announce(let term):
      guard holding?.term == term else { return [] }
      return announce()
    case .tickle(let flows):
      updateLease {
        $0.pendingTickles += flows.prefix(Limits.maxPendingTickles - $0.pendingTickles.count)
      }
      return []
    case .releaseNotice(let bytes):
      kernel.storeReleaseNotice(bytes)
      return []
    }
  }

  /// Removes all state of a closed kvnode connection.
  ///
  /// If addresses were held, they are removed from this host before the release notice is sent to
  /// the node's peers, because a peer may claim the addresses as soon as it receives the notice.
  /// - Parameter isDead: true if the connection was closed from kvnode's side. If false, kvnode is
  ///   still running and notifies its peers itself.
  func handleDisconnect(isDead: Bool) throws(AddressReleaseError) {
    let wasHolding = isHolding
    try releaseAddresses(resetting: true)
    if wasHolding, isDead { kernel.sendReleaseNotice() }
    kernel.discardReleaseNotice()
    guard client != nil else { return }
    client = nil
    kernel.tearDown()
  }

  private func handleHello(_ hello: GuardHello) -> [GuardReply] {
    guard client == nil else { return [.unusable("protocol error: duplicate handshake")] }
    var statuses: [GuardedAddressStatus] = []
    for entry in hello.addresses {
      do throws(HostNetworkError) {
        statuses.append(try kernel.prepare(entry, for: hello))
      } catch {
        kernel.tearDown()
        return [.unusable(error.description)]
      }
    }
    newest = claimedTerms[hello.addresses[0].address]
    if newest?.cluster != hello.cluster { newest = nil }
    client = ConnectedNode(
      hello: hello, statuses: statuses, nextRulesCheck: kernel.now() + Limits.rulesCheck)
    let allLinksUp = hello.addresses.allSatisfy { kernel.hasCarrier($0) }
    return [.ready(statuses)] + (allLinksUp ? [] : [.carrier(false)])
  }

  func remember(_ term: Term, of cluster: ClusterID) {
    newest = (cluster, term)
    if let entry = client?.hello.addresses.first { claimedTerms[entry.address] = newest }
  }

  /// Blocks the traffic of every address by closing its nftables fence, then removes every address.
  ///
  /// - Parameter resetting: whether to reset the addresses' TCP connections first, while the resets
  ///   can still reach the clients.
  func releaseAddresses(resetting: Bool) throws(AddressReleaseError) {
    guard let client else { return }
    let wasHolding = isHolding
    self.client?.phase = .free
    guard wasHolding else { return }
    if resetting { for entry in client.hello.addresses { kernel.resetConnections(of: entry) } }
    // Try to close all fences before removing any address, even if one fails.
    let areFenced = zip(client.hello.addresses, client.statuses).map { entry, status in
      do throws(HostNetworkError) {
        try kernel.closeFence(entry)
        return status.tier == .fence
      } catch {
        return false
      }
    }
    var failure: HostNetworkError?
    for (entry, isFenced) in zip(client.hello.addresses, areFenced) {
      // The release fails only if the fence could not be closed and the address cannot be removed
      // either. One of the two is enough to stop traffic, and a kernel timeout takes care of the
      // other.
      do throws(HostNetworkError) { try kernel.remove(entry) } catch {
        if !isFenced { failure = error }
      }
    }
    if let failure { throw AddressReleaseError(reason: failure) }
  }
}
