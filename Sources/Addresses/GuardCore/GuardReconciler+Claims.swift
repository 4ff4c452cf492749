import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes

// From a claim to a lease.
extension GuardReconciler {
  func beginClaim(_ claim: GuardChannel.Claim, on channel: GuardChannel) {
    guard !channel.isPinned else {
      return send(.refused(claim.term, .unavailable("the address is pinned")), on: channel)
    }
    release(channel, resetting: true)
    channel.detection = nil
    if let rejection = rejection(of: claim, on: channel) {
      return send(.refused(claim.term, rejection), on: channel)
    }
    if !claim.isForced { channels.record(claim.term, of: channel) }
    channel.phase = .probing(claim)
    if let sent = channel.probedAt, kernel.now() >= sent + Limits.probeValidity {
      channel.probedAt = nil
    }
  }

  /// Sends the claim's probe, and returns whether it has gone unanswered for long enough.
  func advanceProbe(of channel: GuardChannel, for claim: GuardChannel.Claim) -> Bool {
    if let rejection = rejection(of: claim, on: channel) {
      refuse(claim.term, on: channel, rejection)
      return false
    }
    guard let sent = channel.probedAt else {
      probeBeforeClaim(channel)
      return false
    }
    return kernel.now() >= sent + Limits.probeTimeout
  }

  /// Grants claims in this order: rules, open fence, address, announcement. If the load balancers
  /// take more than one step, `installForwarding` opens the fence and confirms the claim.
  func acquire(_ claimants: [GuardChannel]) {
    guard !claimants.isEmpty else { return }
    var failure: HostNetworkError?
    for _ in 0..<Limits.rewriteAttempts {
      if failure == nil { rules.verify() }
      repairRules()
      let grants = claimants.compactMap(beginLease)
      guard !grants.isEmpty else { return }
      var isInstalled = false
      do throws(HostNetworkError) {
        try rules.update(to: desiredRules)
        isInstalled = true
        let late = try openFences(of: grants.map(\.channel))
        for (channel, claim) in grants {
          complete(claim, on: channel, isLate: channel.addresses.contains(where: late.contains))
        }
        return
      } catch {
        failure = error
        for (channel, claim) in grants { abandonLease(of: channel, returningTo: claim) }
        // Retry only if another program flushed the ruleset during the claim.
        rules.verify()
        if isInstalled { rules.distrust() }
        if rules.state != .needsRewrite { break }
      }
    }
    rules.scheduleUpdate()
    for channel in claimants {
      guard let claim = channel.claim, let reason = failure?.description else { continue }
      refuse(claim.term, on: channel, .unavailable(reason))
      suspend(channel, because: reason)
    }
  }

  func refuse(_ term: Term, on channel: GuardChannel, _ rejection: AddressClaimRejection) {
    release(channel, resetting: false)
    send(.refused(term, rejection), on: channel)
  }

  private func rejection(of claim: GuardChannel.Claim, on channel: GuardChannel)
    -> AddressClaimRejection?
  {
    if !claim.isForced, let known = channels.latestTerm(of: channel), claim.term < known {
      return .staleTerm(known: known)
    }
    guard kernel.now() < claim.until else { return .late }
    let usable = usability(of: channel)
    return usable.status == .isTrue ? nil : .unavailable(usable.reason)
  }

  private func beginLease(_ channel: GuardChannel)
    -> (channel: GuardChannel, claim: GuardChannel.Claim)?
  {
    guard let claim = channel.claim else { return nil }
    channel.probedAt = nil
    if let rejection = rejection(of: claim, on: channel) {
      refuse(claim.term, on: channel, rejection)
      return nil
    }
    let lease = AddressLease(claim.term, until: claim.until, at: kernel.now())
    channel.phase = .holding(lease)
    awaitForwarding(of: channel, installed: released.forwarding(of: channel.addresses[0]))
    adoptForwarding(of: channel)
    return (channel, claim)
  }

  /// Undoes `beginLease` after a transaction failed. No address was added, but rules may exist.
  private func abandonLease(of channel: GuardChannel, returningTo claim: GuardChannel.Claim) {
    for address in channel.lease?.translated ?? [] {
      released.insert(address, on: nil, hasFlows: true, fenceUntil: kernel.now())
    }
    rules.close(channel.addresses)
    channel.phase = .probing(claim)
  }

  private func complete(_ claim: GuardChannel.Claim, on channel: GuardChannel, isLate: Bool) {
    guard let lease = channel.lease, !isLate else { return refuse(claim.term, on: channel, .late) }
    do throws(HostNetworkError) {
      for address in channel.addresses where try released.reclaim(address) {
        lease.translated.append(address)
      }
      try addAddresses(of: channel, under: lease)
    } catch {
      refuse(claim.term, on: channel, .unavailable(error.description))
      return suspend(channel, because: error.description)
    }
    guard kernel.now() < lease.until else { return refuse(claim.term, on: channel, .late) }
    lease.unconfirmed = claim
    confirmClaim(of: channel)
  }

  /// Replies to the claim and announces the addresses, once their fences are open.
  func confirmClaim(of channel: GuardChannel) {
    guard let lease = channel.lease, !lease.awaitsForwarding, let claim = lease.unconfirmed.take()
    else { return }
    send(.claimed(claim.term), on: channel)
    if channel.election != nil { elections.deadline = .immediately }
    if claim.isRenewed {
      send(.renewed(claim.term, until: lease.until), on: channel)
    }
    announceBurst(of: channel, under: lease)
    relay.resume(channel.addresses)
  }
}
