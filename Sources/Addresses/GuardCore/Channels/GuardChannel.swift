import AddressModel
import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes

/// A group of addresses that kvnode claims and releases together.
final class GuardChannel {
  /// Where a channel's replies go.
  struct Endpoint: Comparable {
    /// The endpoint of a channel that has outlived its kvnode.
    static let detached = Endpoint(socket: -1, number: 0)

    let socket: GuardSocketID
    let number: UInt32

    static func < (a: Self, b: Self) -> Bool { (a.socket, a.number) < (b.socket, b.number) }
  }

  struct Claim {
    let term: Term
    var until: Instant
    /// Whether a renewal arrived, which is confirmed together with the claim.
    var isRenewed = false
    /// Whether the claim is for a forced pin, whose term is not compared with earlier claims.
    var isForced = false
  }

  enum Phase {
    case free
    /// A claim is waiting for responses to the conflict probe.
    case probing(Claim)
    case holding(AddressLease)
    case ended
  }

  var endpoint: Endpoint
  var hello: GuardHello { didSet { addresses = hello.addresses.map(\.address) } }
  private(set) var addresses: [IPAddress]
  let isVIP: Bool
  var phase = Phase.free
  /// One for each address, from the latest observation that had a usable interface for all.
  var placements: [AddressPlacement] = []
  var health = ChannelHealth()
  /// False until the host is seen without a foreign copy of the addresses. Until then, a fence
  /// would cut off the software that uses them, such as keepalived before a migration.
  var isFenced = false
  /// When the latest conflict probe was sent, unless it has been answered or used by a claim.
  var probedAt: Instant?
  /// The progress of RFC 5227 conflict detection. Nil unless it is running.
  var detection: (probesLeft: Int, next: Instant)?
  /// The load balancers that kvnode wants while the addresses are held.
  var forwarding: [PortForwardingRule] = []
  /// Set only while the addresses are held.
  var update: GroupUpdate?
  var releaseNotice: [UInt8]?
  /// Set while the hosts elect the holder, so that kvnode neither claims nor renews.
  var election: SegmentElection?
  /// kvnode's latest verdict for the election.
  var fitness = Candidacy.Fitness.unknown
  var reportedView: SegmentView?

  init(_ hello: GuardHello, isVIP: Bool, at endpoint: Endpoint) {
    (self.hello, self.isVIP, self.endpoint) = (hello, isVIP, endpoint)
    addresses = hello.addresses.map(\.address)
  }

  var lease: AddressLease? { if case .holding(let lease) = phase { lease } else { nil } }
  var claim: Claim? { if case .probing(let claim) = phase { claim } else { nil } }
  var hasEnded: Bool { if case .ended = phase { true } else { false } }
  var isPinned: Bool { lease?.isPinned == true }
  var isPlaced: Bool { !placements.isEmpty && health.placementProblem == nil }
  var hasCarrier: Bool { isPlaced && placements.allSatisfy(\.link.hasCarrier) }
  var logPrefix: String { isVIP ? "" : "\(addresses[0]): " }

  /// The addresses that appear in the load balancers' tracked flows.
  var translatedAddresses: [IPAddress] {
    addresses.filter { own in forwarding.contains { own == addresses[0] || own == $0.source } }
  }

  /// The addresses that an update took out of the group, but that a rule still has as its source.
  var removedSources: [IPAddress] {
    (forwarding + (lease?.forwarding ?? [])).compactMap(\.source).filter { !addresses.contains($0) }
  }

  /// The interface on which the backends' replies arrive.
  func sourceLink(of rule: PortForwardingRule) -> HostObservation.Link? {
    placements.first { $0.address == rule.source ?? addresses[0] }?.link
  }

  var isForwardingOutdated: Bool {
    lease.map { $0.awaitsForwarding || $0.forwarding != forwarding } ?? false
  }

  var needsRepair: Bool { isPinned && deadline == .immediately }

  /// When the channel next has work, apart from periodic announcements.
  var deadline: Instant {
    switch phase {
    case .ended: .distantFuture
    case .free: detection?.next ?? .distantFuture
    case .probing(let claim):
      probedAt.map { min(claim.until, $0 + Limits.probeTimeout) } ?? .immediately
    // A pin outlasts what would end a lease, and waits for an observation that allows a repair.
    case .holding where isPinned && (!isPlaced || health.suspension != nil): .distantFuture
    case .holding(let lease):
      lease.needsAdding || !lease.tickles.isEmpty || isForwardingOutdated
        ? .immediately
        : min(lease.until, lease.announcements.burstAt, update?.deadline ?? .distantFuture)
    }
  }
}
