import Determinism
import GuardProtocol
import NetworkTypes

// Keeping the rules installed, and the fences open.
extension GuardReconciler {
  var desiredRules: [AddressRules] {
    var desired = released.addresses.filter { channels[$0]?.isFenced != true }.map {
      AddressRules($0, isFullFence: true, forwarding: released.forwarding(of: $0))
    }
    for channel in channels.all where channel.isFenced {
      let isFull = channel.lease != nil || channel.health.foreignCopy != nil
      for (index, address) in channel.addresses.enumerated()
      where channel.lease != nil || released.contains(address) || formerHolds.contains(address) {
        let forwarding =
          if let lease = channel.lease {
            index == 0 ? lease.forwarding : []
          } else {
            released.forwarding(of: address)
          }
        var wanted = AddressRules(
          address, isFullFence: isFull || released.contains(address), forwarding: forwarding)
        wanted.isPinned = channel.lease?.isFenceLifted == true
        desired.append(wanted)
      }
    }
    return desired
  }

  func reconcileRules() {
    rules.verify()
    if rules.updateAt != .distantFuture {
      do throws(HostNetworkError) { try rules.update(to: desiredRules) } catch { rules.distrust() }
    }
    repairRules()
  }

  /// Rewrites damaged rules and reopens the holders' fences, or else ends every lease. Load
  /// balancers follow in later steps, because hundreds would take longer than the VIP's lease.
  func repairRules() {
    let isRepair = rules.wasEverInstalled
    guard rules.state == .needsRewrite, isRepair || channels.all.contains(where: \.isFenced) else {
      return
    }
    for channel in channels.all where isRepair { discardForwarding(of: channel) }
    var failure =
      "another program keeps changing Quoin's nftables rules; make it leave the quoin tables alone"
    if !isRepair || rules.spendRepair() {
      for _ in 0..<Limits.rewriteAttempts {
        do throws(HostNetworkError) {
          released.discardForwarding()
          try rules.rewrite(desiredRules)
          try reopenFences(of: channels.all)
          if isRepair {
            log.writeOnce("reinstalled the nftables rules, which another program had changed")
          }
          return
        } catch {
          failure = error.description
        }
      }
    }
    rules.fail(failure)
    for channel in channels.all {
      lose(channel, .deleted)
      report(channel)
    }
  }

  private func discardForwarding(of channel: GuardChannel) {
    if channel.lease != nil {
      awaitForwarding(of: channel, installed: [])
      schedule(channel)
    } else if channel.isFenced {
      // A ruleset that was saved while this host held the address may have translated new flows.
      deleteStaleFlows(of: channel)
    }
  }

  /// Opens the holders' fences in one transaction. Returns the addresses whose lease deadline was
  /// too near to open theirs.
  func openFences(of holders: [GuardChannel]) throws(HostNetworkError) -> [IPAddress] {
    var leases: [(address: IPAddress, until: Instant)] = []
    for channel in holders {
      guard let lease = channel.lease, !lease.awaitsForwarding, !lease.isPinned else { continue }
      for address in channel.addresses { leases.append((address, lease.until)) }
    }
    return try rules.open(leases)
  }

  /// Gives the kernel the holders' deadlines. Afterwards each is fenced or has lost its lease.
  func extendFences(of holders: [GuardChannel]) {
    do throws(HostNetworkError) { try reopenFences(of: holders) } catch { rules.distrust() }
    repairRules()
  }

  private func reopenFences(of holders: [GuardChannel]) throws(HostNetworkError) {
    for address in try openFences(of: holders) {
      if let channel = channels[address] { lose(channel, .expired) }
    }
    // The process may have been paused past a deadline since it last read the clock.
    let now = kernel.now()
    for channel in holders {
      if let lease = channel.lease, now >= lease.until { lose(channel, .expired) }
    }
  }

  /// Cleans up after released addresses, in this order: forwarding rules, conntrack entries, fence.
  func cleanUp(at time: Instant) {
    if released.discardForwarding(limit: Limits.balancersPerStep) { rules.scheduleUpdate() }
    reconcileRules()
    let count = released.addresses.count
    released.clean(
      at: time, isFenced: rules.state == .intact, inUse: channels.all.flatMap(\.removedSources),
      log: log)
    if released.addresses.count != count { rules.scheduleUpdate() }
  }
}
