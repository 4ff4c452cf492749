import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes

/// The state machine for the addresses of one kvnode connection.
///
/// kvnode decides who holds the addresses, but the guard enforces for how long: the fence is never
/// open past the last renewal's deadline, and everything is removed when the connection ends.
///
/// Invariants: a fence is open only while `holding` is set; an address exists only between
/// `addOrRenew` and `remove` of one claim; a term below one already claimed is rejected; all
/// addresses are held, or none.
final class GuardPolicy<Kernel: HostNetwork> {
  /// The kernel did not confirm a release. The process must exit and rely on the kernel's own
  /// deadlines.
  struct ReleaseError: Error { let reason: HostNetworkError }

  /// A kvnode that has completed the handshake.
  struct Client {
    let hello: GuardHello
    /// In the hello's order.
    let statuses: [GuardedAddressStatus]
    var nextRulesCheck: Instant
    var phase = Phase.free
    /// The most recent conflict probe.
    var probe: ConflictProbe?
    /// Conflict detection that is in progress.
    var detection: (probesLeft: Int, next: Instant)?
  }

  enum Phase: Hashable {
    case free
    /// A claim is waiting for responses to the conflict probe.
    case probing(Term, until: Instant)
    case holding(ActiveLease)
  }

  struct ConflictProbe: Hashable {
    let sentAt: Instant
    /// The MAC address of the host that responded, if any.
    var response: HardwareAddress?
  }

  struct ActiveLease: Hashable {
    let term: Term
    /// The end of the lease.
    var until: Instant
    let since: Instant
    /// When the kernel's lifetime is renewed at the earliest: after a third of it.
    var renewLifetimeAt: Instant
    /// Announcements of the schedule that were made.
    var announced = 0
    var announceAt: Instant
    var probeAt: Instant
    var reassertions = 0
    var defended: Instant?
    var lastConflict: ReportedConflict?
    /// The previous holder's connections that still need a tickle ACK.
    var pendingTickles: [Flow] = []
  }

  struct ReportedConflict: Hashable {
    let otherHost: HardwareAddress
    let at: Instant
  }

  let kernel: Kernel
  var client: Client?
  /// The newest term that was claimed, and in which cluster.
  private(set) var newest: (cluster: ClusterID, term: Term)?

  private let claimedTerms: ClaimedTermTable

  /// - Parameter claimedTerms: outlives the connection that this policy serves.
  init(kernel: Kernel, claimedTerms: ClaimedTermTable = ClaimedTermTable()) {
    self.kernel = kernel
    self.claimedTerms = claimedTerms
  }

  /// Whether anything is held now.
  var isHolding: Bool { holding != nil }

  var holding: ActiveLease? {
    if case .holding(let holding) = client?.phase { holding } else { nil }
  }

  /// When `tick` must be called next.
  var nextDeadline: Instant {
    guard let client else { return .distantFuture }
    return min(client.nextRulesCheck, phaseDeadline(of: client))
  }

  private func phaseDeadline(of client: Client) -> Instant {
    switch client.phase {
    case .free: return client.detection?.next ?? .distantFuture
    case .probing(_, let until):
      return min(until, (client.probe?.sentAt ?? until) + Limits.probeTimeout)
    case .holding(let holding):
      guard holding.pendingTickles.isEmpty else { return Instant(nanoseconds: 0) }
      return min(holding.until, holding.announceAt, holding.probeAt)
    }
  }

  /// Serves one request. After `unusable` among the replies the connection must be closed.
  func receive(_ request: GuardRequest) throws(ReleaseError) -> [GuardReply] {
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
  /// If addresses were held, the release notice is sent only after they are gone, because a
  /// recipient may claim them immediately.
  /// - Parameter isDead: kvnode closed the connection. Otherwise it is alive and notifies its peers
  ///   itself.
  func handleDisconnect(isDead: Bool) throws(ReleaseError) {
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
    client = Client(
      hello: hello, statuses: statuses, nextRulesCheck: kernel.now() + Limits.rulesCheck)
    let allLinksUp = hello.addresses.allSatisfy { kernel.hasCarrier($0) }
    return [.ready(statuses)] + (allLinksUp ? [] : [.carrier(false)])
  }

  func remember(_ term: Term, of cluster: ClusterID) {
    newest = (cluster, term)
    if let entry = client?.hello.addresses.first { claimedTerms[entry.address] = newest }
  }

  /// Closes every fence, then removes every address.
  ///
  /// - Parameter resetting: first resets the connections, while clients are still reachable.
  func releaseAddresses(resetting: Bool) throws(ReleaseError) {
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
      // Closing the fence or removing the address suffices; the kernel expires the other.
      do throws(HostNetworkError) { try kernel.remove(entry) } catch {
        if !isFenced { failure = error }
      }
    }
    if let failure { throw ReleaseError(reason: failure) }
  }
}
