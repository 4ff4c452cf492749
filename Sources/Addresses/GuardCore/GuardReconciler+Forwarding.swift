import Determinism
import GuardProtocol
import NetworkTypes

// Installing a holder's load balancers, in steps between which renewals are handled.
extension GuardReconciler {
  /// Keeps a closed fence closed until all load balancers and copied flows are in the kernel.
  func awaitForwarding(of channel: GuardChannel, installed: [PortForwardingRule]) {
    guard let lease = channel.lease else { return }
    (lease.forwarding, lease.awaitsForwarding) = (installed, !channel.forwarding.isEmpty)
    (lease.isCoveredByFlowScan, lease.unrestored, lease.restoreDeadline) = (
      false, [], .distantFuture
    )
    guard lease.awaitsForwarding else { return }
    lease.unrestored = flowCopies.chunks(of: channel.addresses[0], at: kernel.now())[...]
  }

  /// Makes the next of the channel's changed load balancers part of the desired rules.
  func adoptForwarding(of channel: GuardChannel) {
    guard let lease = channel.lease else { return }
    let isBalancer = !lease.forwarding.isEmpty || !channel.forwarding.isEmpty
    lease.adoptNext(of: channel.forwarding)
    // A scan also deletes the flows of a load balancer that was removed.
    if isBalancer, !channel.isForwardingOutdated { scans.request() }
    guard !channel.forwarding.isEmpty, !rules.isAbsent else { return }
    lease.translated += channel.translatedAddresses.filter { !lease.translated.contains($0) }
  }

  func installForwarding(of holders: [GuardChannel]) {
    guard !holders.isEmpty else { return }
    rules.verify()
    repairRules()
    for channel in holders {
      if let lease = channel.lease, lease.forwarding == channel.forwarding {
        restoreFlows(of: channel, under: lease)
      }
      adoptForwarding(of: channel)
    }
    do throws(HostNetworkError) { try rules.update(to: desiredRules) } catch {
      rules.verify()
      // If no ruleset flush caused the error, the kernel rejects these load balancers. Suspend only
      // their channels.
      if rules.state != .needsRewrite {
        for channel in holders {
          channel.lease?.forwarding = []
          suspend(channel, because: error.description)
        }
      }
      return repairRules()
    }
    extendFences(of: holders)
    for channel in holders { confirmClaim(of: channel) }
  }

  /// Schedules the deletion of the conntrack entries that a standby's load balancers may have left.
  /// The addresses get the full fence until then.
  func deleteStaleFlows(of channel: GuardChannel) {
    guard channel.health.foreignCopy == nil else { return }
    for address in channel.translatedAddresses {
      released.insert(address, on: nil, hasFlows: true, fenceUntil: kernel.now())
    }
  }
}
