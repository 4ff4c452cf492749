import Determinism
import NetworkTypes
import RaftTypes

/// The state of a channel whose addresses are on this host.
final class HeldLease {
  let term: Term
  var until: Instant
  /// The earliest time at which a renewal also restarts the addresses' lifetime in the kernel.
  var refreshLifetimeAt = Instant.immediately
  /// Whether the addresses must be added again, to restart their lifetime or to restore them.
  var needsAdding = false
  /// Whether an observation missed an address that has not been restored yet.
  var isMissing = false
  var announcements: AnnouncementSchedule
  /// The load balancer that the kernel has.
  var forwarding: PortForwardingRule?
  /// Keeps the fence closed until the load balancer is installed. Without its rules, this host's
  /// own TCP stack would reset the clients' connections.
  var awaitsForwarding = false
  /// The addresses for which the kernel may track translated flows.
  var translated: [IPAddress] = []
  /// The previous holder's connections that still need a tickle ACK.
  var tickles: ArraySlice<Flow> = []
  private var defendAt = Instant.immediately
  private var lastConflict: (host: HardwareAddress, at: Instant)?

  init(_ term: Term, until: Instant, at now: Instant) {
    (self.term, self.until, announcements) = (term, until, AnnouncementSchedule(from: now))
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
