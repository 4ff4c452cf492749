internal import AddressOwnership
internal import ClientProtocol
internal import Determinism
internal import GuardProtocol
internal import NetworkTypes
internal import RaftTypes

/// This host's part in electing the holder of one address (decision 102).
struct ElectionProgress: Sendable {
  /// True while vipguard may be a candidate. It then decides on the hold, and kvnode follows.
  var isActive = false
  /// The previous process's definition, until the replica provides one.
  var inherited: ServiceAddress?
  /// The replica's claim. It only lets the hold go on when the address needs a quorum again.
  var sublease: (term: Term, until: Instant)?
  var isAdmitted = true
  /// The fencing token with which an operator has ordered the address to this host.
  var order: UInt64 = 0
  /// Whether heartbeats are known to reach this host. The record on disk keeps that across a boot.
  var hasHeard = false
  /// Set by an operator's release, until a healthy host holds the address.
  var isReleased = false
  /// The highest fencing token that this host has seen, so that tokens grow across a reboot.
  var highestToken: UInt64 = 0
  var stopDeadline: Instant?
  var reported: SegmentView?

  /// Why the host must not hold the address, whatever its checks say.
  var health: ServiceHealth? {
    guard isActive, isReleased else { return nil }
    return ServiceHealth(.unable, "an operator has released it here; see kvctl address take")
  }
}

// Invariant: the host reports that it has no pin only once vipguard has left the election, and the
// record on disk is gone. The leader drops the node from the roster on that report.
extension HostedAddress {
  private var view: SegmentView? { guarded?.channel.election.view }

  private var isListed: Bool {
    entry?.isOnSegment == true && entry?.roster?.hosts.contains(settings.node) == true
  }

  private var trustsSilence: Bool { election.hasHeard || entry?.roster?.hosts == [settings.node] }

  var electionWarning: String? {
    guard view?.isDeaf == true else { return nil }
    return "has received no heartbeat from another host, and so cannot take over without a "
      + "quorum; the hosts must share a network segment that passes EtherType 0x88b5"
  }

  // MARK: Inputs

  mutating func handle(_ input: ElectionInput) {
    switch input {
    case .admit(let isAdmitted): election.isAdmitted = isAdmitted
    case .take(let isTaken):
      election.isReleased = !isTaken
      election.order = isTaken ? max(election.highestToken, entry?.hold?.token ?? 0) + 1 : 0
    case .vouch: break
    }
  }

  /// Answers the replica's requests in vipguard's place.
  /// - Returns: false if the action does not concern the lease.
  mutating func followSublease(_ action: AddressLeaseAction, _ context: inout HostingContext)
    -> Bool
  {
    switch action {
    case .claim(let number, let until):
      election.sublease = hold == nil ? nil : (Term(number), until)
      context.report(.service(address, hold == nil ? .refused(number) : .claimed(number)))
    case .renew(let number, let until):
      if election.sublease?.term.number == number { election.sublease?.until = until }
    case .release(let number):
      if election.sublease.take() != nil { context.report(.service(address, .released(number))) }
    case .pin, .forcePin:
      context.report(.service(address, .pinFinished(failure: "\(address) needs no quorum")))
    case .unpin, .probe, .election: return false
    }
    return true
  }

  // MARK: Reconciling

  /// Updates `hold` to match the state of the election that vipguard has reported.
  mutating func observeElection(_ context: inout HostingContext) {
    if view != nil { election.isActive = true }
    guard election.isActive else { return }
    guarded?.conflicts.clear()
    let channel = guarded?.channel
    guard view != nil || channel?.election.isAwaitingReply != true else { return }
    if view == nil, let lease = election.sublease, channel?.term == lease.term {
      // vipguard has turned the hold into an ordinary lease.
      (election.isActive, election.sublease) = (false, nil)
      hold?.term = lease.term
      guarded?.channel.renew(lease.term, until: lease.until, &context)
      registerNotice(&context)
    } else {
      follow(view?.holder == settings.node ? view?.token : nil, &context)
    }
    election.highestToken = max(election.highestToken, view?.token ?? 0)
    if let view {
      election.hasHeard = view.hasHeard || election.hasHeard && !view.isDeaf
      if view.isHealthy, view.holder ?? settings.node != settings.node {
        election.isReleased = false
      }
    }
    guard view != election.reported else { return }
    election.reported = view
    context.report(.service(address, .election(view)))
  }

  /// - Parameter token: nil if vipguard does not hold the address.
  private mutating func follow(_ token: UInt64?, _ context: inout HostingContext) {
    if let old = hold, old.token ?? old.term.number != token {
      hold = nil
      hooks.addressReleased(at: context.now)
      if token == nil { context.log(.notice, "has released \(address) (\(old.service.name))") }
      if token == nil, let lease = election.sublease.take() {
        context.report(.service(address, .refused(lease.term.number)))
      }
    }
    guard hold == nil, let token else { return }
    let service = entry?.service ?? election.inherited ?? placeholder
    hold = Hold(term: Term(token), service: service, token: token, hasAddress: true)
    hooks.addressClaimed(service, token: token)
    hooks.resumeClaim(at: context.now)
    if !balancers.isChecked {
      pinning.backendCheckDeadline = context.now + Limits.inheritedBackendsTimeout
    }
    context.log(.notice, "holds \(address) (\(service.name)) by election, with the token \(token)")
  }

  /// Makes vipguard a candidate with this health, or takes it out of the election.
  mutating func advanceElection(_ health: ServiceHealth?, _ context: inout HostingContext) {
    guard let channel = guarded?.channel, election.isActive || isListed else { return }
    if !election.isActive {
      guard channel.isReady, !isPinned, hold.map({ $0.hasAddress && $0.end == nil }) ?? true
      else { return }
      election.isActive = true
      election.sublease = hold.flatMap { hold in channel.leaseEnd.map { (hold.term, $0) } }
    }
    guard election.inherited == nil else { return }
    // An order that cannot be carried out now must not move the address later.
    if health?.state == .failing || health?.state == .unable { election.order = 0 }
    let marker = marker
    pinning.mark(address, marker, &context)
    if isListed || hold != nil && entry?.isOnSegment == true {
      let candidacy = candidacy(health)
      guarded?.channel.stand(candidacy, &context)
    } else if let lease = election.sublease, lease.term.number == entry?.hold?.number,
      entry?.isLeaving == false
    {
      guarded?.channel.withdraw(to: lease.term, until: lease.until, &context)
    } else if hold != nil {
      let candidacy = candidacy(ServiceHealth(.unable))
      guarded?.channel.stand(candidacy, &context)
    } else if !channel.election.isAbsent, guarded?.isOutsideNetworks == false {
      guarded?.channel.withdraw(to: .zero, until: Instant(nanoseconds: 0), &context)
    } else {
      (election.isActive, election.isReleased) = (false, false)
    }
  }

  /// What the next process needs to stand without a quorum. A host that receives no heartbeats
  /// would take the address at every boot.
  private var marker: PinMarker? {
    guard isListed, trustsSilence, let service = entry?.service else { return nil }
    return PinMarker(candidateFor: service, token: election.highestToken)
  }

  private func candidacy(_ health: ServiceHealth?) -> Candidacy {
    var candidacy = Candidacy(interval: settings.heartbeatInterval)
    candidacy.fitness =
      switch election.isAdmitted ? health?.state : .unable {
      case .healthy: .healthy
      case .unknown, nil: .unknown
      // Other hosts notice a port without backends a little later, and are then no better.
      case .failing: health?.servedPorts == 0 ? .failing : .doubtful
      case .unable: .unable
      }
    // Without a list of nodes, a hash spreads the addresses over the standbys.
    var hash = SeededRandom(
      seed: address.bytes.reduce(settings.node.number) { $0 &* 257 &+ .init($1) })
    let position = entry?.service.nodes.firstIndex(of: settings.node)
    candidacy.rank = UInt16(truncatingIfNeeded: position ?? Int(hash.below(1 << 16)))
    (candidacy.isLeaving, candidacy.trustsSilence) = (!isListed, trustsSilence)
    let assigned = entry?.hold?.fencingToken ?? 0
    candidacy.token = max(assigned, election.order, election.highestToken)
    if candidacy.token > election.highestToken {
      candidacy.orderedHolder = election.order > assigned ? settings.node : entry?.orderedHolder
    }
    return candidacy
  }

  /// Hands the address to a standby, if there is one, before the node stops. Otherwise vipguard
  /// keeps it, and the release hook is left to the next kvnode.
  mutating func leaveElection(_ context: inout HostingContext) {
    var last = guarded?.channel.election.sent ?? candidacy(nil)
    last.isLeaving = true
    if view != nil || guarded?.channel.election.sent != nil {
      guarded?.channel.stand(last, &context)
    }
    let deadline = election.stopDeadline ?? context.now + last.timeout
    election.stopDeadline = deadline
    guard hold == nil ? hooks.isIdle || isAwaitingPinReport : context.now >= deadline else {
      return
    }
    election.isActive = false
    leavePin(&context)
  }
}
