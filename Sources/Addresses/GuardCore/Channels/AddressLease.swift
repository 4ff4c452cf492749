import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes

/// The state of a channel whose addresses are on this host.
final class AddressLease {
  var term: Term
  var until: Instant
  /// While this is set, `until` is the distant future, and only kvnode can end the lease.
  var pin: GuardPin?
  /// The pin record on disk, which a restarted vipguard would adopt.
  var storedPin: PinRecord?
  /// Whether a dead guard's load balancers may still be serving the pinned addresses.
  var isInherited = false
  /// The earliest time at which a renewal also restarts the addresses' lifetime in the kernel.
  var refreshLifetimeAt = Instant.immediately
  /// Whether the addresses must be added again, to restart their lifetime or to restore them.
  var needsAdding = false
  /// Whether an observation missed an address that has not been restored yet.
  var isMissing = false
  var announcements: AnnouncementSchedule
  /// The load balancers that the kernel has.
  var forwarding: [PortForwardingRule] = []
  /// Keeps the fence closed until the load balancers are installed and their flows restored.
  /// Otherwise a local service would get the clients' packets, or this host would reset them.
  var awaitsForwarding = false
  /// The claim, while its reply waits for the fence to open.
  var unconfirmed: GuardChannel.Claim?
  /// The encoded chunks of the previous holder's connections that remain to be restored.
  var unrestored: ArraySlice<[UInt8]> = []
  var restoreDeadline = Instant.distantFuture
  /// Whether the load balancers have forwarded without a break since the latest connection scan
  /// began. Otherwise the scan's result is incomplete, and is not sent.
  var isCoveredByFlowScan = false
  /// The counts from the latest scan, and when it began.
  var traffic: (backends: [BackendObservation], at: Instant)?
  /// How many connection scans in a row have found nothing to copy to the standbys.
  var emptyFlowCopyCount = 0
  /// The addresses for which the kernel may track translated flows.
  var translated: [IPAddress] = []
  /// The previous holder's connections that still need a tickle ACK.
  var tickles: ArraySlice<Flow> = []
  private var defendAt = Instant.immediately
  private var lastConflict: (host: HardwareAddress, at: Instant)?

  init(_ term: Term, until: Instant, at now: Instant) {
    (self.term, self.until, announcements) = (term, until, AnnouncementSchedule(from: now))
  }

  var isPinned: Bool { pin != nil }
  var isFenceLifted: Bool { isPinned && (isInherited || !awaitsForwarding) }
  var isForwarding: Bool { !forwarding.isEmpty && !awaitsForwarding }

  /// Adds or changes one load balancer, and drops the unwanted ones. Installing all of an address's
  /// at once could take longer than the VIP's lease.
  func adoptNext(of wanted: [PortForwardingRule]) {
    let next = wanted.first { !forwarding.contains($0) }
    forwarding = wanted.compactMap { rule in
      rule.listener == next?.listener ? rule : forwarding.first { $0.listener == rule.listener }
    }
    if wanted.isEmpty { (unrestored, isCoveredByFlowScan, traffic) = ([], false, nil) }
    if forwarding == wanted, unrestored.isEmpty { (awaitsForwarding, unrestored) = (false, []) }
  }

  /// Records that another host uses an address, and returns which reactions are due.
  func recordConflict(with host: HardwareAddress, at now: Instant) -> (report: Bool, defend: Bool) {
    let isKnown = lastConflict.map {
      $0.host == host && now < $0.at + Limits.conflictReportInterval
    }
    let reaction = (report: isKnown != true, defend: now >= defendAt)
    if reaction.report { lastConflict = (host, now) }
    if reaction.defend { defendAt = now + Limits.defendInterval }
    return reaction
  }
}
