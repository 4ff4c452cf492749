import Determinism
import GuardProtocol
import NetworkTypes

// Deriving conditions from the evidence, and reporting them.
extension GuardReconciler {
  func queueCheck(of channel: GuardChannel) {
    guard !channel.health.isCheckQueued else { return }
    channel.health.isCheckQueued = true
    checkQueue.append(channel)
  }

  func checkQueuedChannels() {
    let end = kernel.now() + Limits.timeSlice
    while let channel = checkQueue.popFirst() {
      channel.health.isCheckQueued = false
      guard !channel.hasEnded else { continue }
      let (status, reason) = checkTraffic(of: channel)
      let now = kernel.now()
      channel.health.traffic = HostCondition(.trafficPasses, status, reason, at: now)
      reportBackends(of: channel)
      if channel.lease?.isForwarding != true { reportFlowCopy(nil, on: channel) }
      report(channel)
      if now >= end { return }
    }
    checkQueue = []
  }

  func usability(of channel: GuardChannel) -> HostCondition {
    guard let time = channel.health.observedAt else {
      return HostCondition(
        .addressUsable, .unknown, "vipguard has not examined this host yet", at: kernel.now())
    }
    if let reason = channel.health.foreignCopy ?? obstacle(to: channel) {
      return HostCondition(.addressUsable, .isFalse, reason, at: time)
    }
    if let reason = doubt(about: channel) {
      return HostCondition(.addressUsable, .unknown, reason, at: time)
    }
    if let reason = channel.placements.compactMap(\.carrierProblem).first {
      return HostCondition(.addressUsable, .isFalse, reason, at: time)
    }
    return HostCondition(.addressUsable, .isTrue, at: time)
  }

  private func obstacle(to channel: GuardChannel) -> String? {
    if rules.isAbsent, !channel.forwarding.isEmpty {
      return "a load balancer needs the nftables fence, which this kernel lacks"
    }
    for rule in channel.forwarding {
      let problem = kernel.balancerProblem(channel.addresses[0].family, isDirect: rule.isDirect)
      if let problem { return problem }
    }
    return channel.health.placementProblem ?? rules.failure ?? channel.health.suspension?.reason
  }

  private func doubt(about channel: GuardChannel) -> String? {
    channel.health.queryFailure ?? rules.doubt ?? listener.failure ?? leftoverFailure
  }

  private func checkTraffic(of channel: GuardChannel) -> (HostCondition.Status, String) {
    if let reason = channel.health.queryFailure { return (.unknown, reason) }
    guard channel.hasCarrier else { return (.isFalse, usability(of: channel).reason) }
    let check = TrafficCheck(kernel: kernel, host: host, queries: queries, settings: settings)
    do throws(HostNetworkError) {
      let backends = try check.backends(of: channel)
      // A new backend's MAC address is usually resolved long before the next periodic check.
      if backends != channel.health.backends, channel.forwarding.contains(where: \.isDirect) {
        observations.request()
      }
      channel.health.backends = backends
      // Ends because `sysctls.repair` fails once its rate limit is reached.
      while let link = try check.linkWithoutForwarding(for: channel) {
        guard channel.addresses[0].family == .v4, sysctls.repair(link) else {
          let remedy =
            settings.forwarding.contains(channel.addresses[0].family)
            ? "vipguard cannot keep it on; see its log, and check what else sets the sysctl"
            : "run kvctl setup --balancer"
          return (.isFalse, "IP forwarding is off on \(link.name): \(remedy)")
        }
        queries.invalidate()
      }
      if let problem = try check.problem(of: channel) { return (.isFalse, problem) }
      return (.isTrue, try check.warning(for: channel) ?? "")
    } catch {
      return (.unknown, error.description)
    }
  }

  /// Sends both conditions if one has changed or a repeat is due, and `ready` after them.
  func report(_ channel: GuardChannel) {
    guard !channel.hasEnded, let traffic = channel.health.traffic else { return }
    let usable = usability(of: channel)
    let isUsableNew = logChange(from: channel.health.reportedUsable, to: usable, on: channel)
    let isTrafficNew = logChange(from: channel.health.reportedTraffic, to: traffic, on: channel)
    (channel.health.reportedUsable, channel.health.reportedTraffic) = (usable, traffic)
    let isReady = channel.isFenced && obstacle(to: channel) == nil && doubt(about: channel) == nil
    if isUsableNew || isTrafficNew || channel.health.isRepeatDue {
      channel.health.isRepeatDue = false
      send(.condition(usable), on: channel)
      send(.condition(traffic), on: channel)
    }
    if isReady { reportStatuses(of: channel) }
  }

  private func reportStatuses(of channel: GuardChannel) {
    let statuses = channel.placements.compactMap { placement in
      placement.link.hardware.map { GuardedAddressStatus(tier: rules.tier, hardware: $0) }
    }
    guard statuses != channel.health.reportedStatuses else { return }
    channel.health.reportedStatuses = statuses
    send(.ready(statuses), on: channel)
  }

  /// Returns whether the condition has changed.
  private func logChange(from old: HostCondition?, to new: HostCondition, on channel: GuardChannel)
    -> Bool
  {
    guard old?.status != new.status || old?.reason != new.reason else { return false }
    if !new.reason.isEmpty { log.writeOnce(channel.logPrefix + new.reason) }
    return true
  }
}
