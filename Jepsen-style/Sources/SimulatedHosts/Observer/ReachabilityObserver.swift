package import ClientProtocol
package import Determinism
package import Exemptions
package import NetworkTypes

/// A client on the segment. It checks *True* by comparing status with the models, and *Harmless*
/// for the containers of standbys. It never reads the state of Quoin's reconcilers.
package final class ReachabilityObserver {
  private enum Discrepancy: Hashable {
    case status(StatusClaim)
    case containersCutOff(IPAddress)
  }

  private struct Finding {
    let discrepancy: Discrepancy
    let host: Int
    /// When every sample began to show the discrepancy.
    let firstSeen: Instant
    /// The same, but without the time in which an exemption applied.
    let since: Instant
    let guardFrozenSince: Instant?
    let wasGuardImpaired: Bool
  }

  /// The service addresses, as status last showed them.
  package var definitions = SortedMap<IPAddress, ServiceAddress>()
  package private(set) var exemptions = Counts<SimulatorExemption>()
  private let hosts: [SimulatedHost]
  private let segment: SimulatedSegment
  private var findings: [Finding] = []

  package init(_ hosts: [SimulatedHost], on segment: SimulatedSegment) {
    (self.hosts, self.segment) = (hosts, segment)
  }

  /// Reports a discrepancy that every sample has shown for longer than the allowed lag.
  package func sample(
    _ claims: [StatusClaim], at now: Instant,
    appliedDefinition: (_ host: Int, IPAddress) -> ServiceAddress?
  ) {
    let earlier = findings
    findings = []
    func record(
      _ discrepancy: Discrepancy, _ host: SimulatedHost, _ text: @autoclosure () -> String
    ) {
      let previous = earlier.first { $0.host == host.index && $0.discrepancy == discrepancy }
      let finding = Finding(
        discrepancy: discrepancy, host: host.index, firstSeen: previous?.firstSeen ?? now,
        since: previous.flatMap { restartsLag($0, on: host) ? nil : $0.since } ?? now,
        guardFrozenSince: host.vipguard.frozenSince, wasGuardImpaired: host.isGuardImpaired)
      findings.append(finding)
      if now.since(finding.since) > Limits.statusLag {
        host.context.reportViolation(text())
      } else if now.since(finding.firstSeen) > Limits.statusLag {
        let isStatus = if case .status = discrepancy { true } else { false }
        exemptions.add(isStatus ? .standbyGuardRanBriefly : .containersFencedWithoutGuard)
      }
    }
    for claim in claims {
      guard let host = hosts.first(where: { $0.index == claim.host }) else { continue }
      let address = claim.address
      let problem =
        switch claim.kind {
        case .standby: obstacle(to: address, on: host)
        case .serving: outage(of: address, on: host)
        // A node answers readiness requests only for the addresses of the group that it knows.
        case .ready: outage(of: address, as: appliedDefinition(host.index, address), on: host)
        case .forwarding(let listener, let backend):
          backends(of: address, listener, on: host).contains(backend) ? nil : "no client reaches it"
        }
      if let problem {
        record(
          .status(claim), host,
          "untrue status: \(host.context.name) is \(claim.kind) for \(address), but \(problem)")
      }
      guard claim.kind == .serving else { continue }
      for other in hosts where other !== host && cutsOffContainers(other, from: address) {
        record(
          .containersCutOff(address), other,
          "harm to containers: those of \(other.context.name) cannot reach \(address)")
      }
    }
  }

  /// Whether an exemption applies to the time since the sample that made this finding.
  private func restartsLag(_ finding: Finding, on host: SimulatedHost) -> Bool {
    guard case .status(let claim) = finding.discrepancy else {
      return finding.wasGuardImpaired || host.isGuardImpaired
    }
    // The guard may have run between two freezes, too briefly for a sample to see it.
    guard claim.kind == .standby, let earlier = finding.guardFrozenSince,
      let latest = host.vipguard.frozenSince
    else { return false }
    return latest != earlier
  }

  /// Connects to the address and its group. Returns why the host does not serve the client.
  package func outage(
    of address: IPAddress, as known: ServiceAddress? = nil, on host: SimulatedHost
  ) -> String? {
    let service = known ?? definition(of: address, on: host)
    for member in service?.addresses ?? [address] {
      guard host.kernel.resolves(member), host.kernel.accepts(member) else {
        return "it does not answer for \(member)"
      }
      // `checkSilentFault` covers a host whose announcements are lost.
      guard segment.destination(of: member) === host.kernel || host.kernel.isCutOff else {
        return "the client sends to another MAC address"
      }
    }
    guard host.kernel.hasOwnAddresses else { return "it has no route to the client" }
    guard let service else { return nil }
    if service.options.unit != nil, host.systemd?.isServing != true {
      return "its unit does not respond"
    }
    _ = host.kernel.forwardConnection(to: address)
    for balancer in service.options.balancers
    where backends(of: address, balancer.listener, on: host).isEmpty {
      return "it forwards \(balancer.listener) to no backend"
    }
    return isDown(service, on: host) ? "its service is down" : nil
  }

  private func definition(of address: IPAddress, on host: SimulatedHost) -> ServiceAddress? {
    definitions[address] ?? host.definitions.first { $0.address == address }
  }

  /// The backends that get new connections through the host, and whose replies reach the client.
  private func backends(of address: IPAddress, _ listener: ListenerPort, on host: SimulatedHost)
    -> [PortForwardingRule.Target]
  {
    let kernel = host.kernel
    // An operator sets a source address because the backends can answer no other.
    guard let rule = kernel.workingRules(of: address).first(where: { $0.listener == listener }),
      rule.source == definition(of: address, on: host)?.options.source
    else { return [] }
    return rule.activeTargets.filter {
      !kernel.unreachableBackends.contains($0.address)
        && (rule.isDirect
          || segment.returnsReplies(of: $0.address, to: rule.source ?? address, at: kernel))
    }
  }

  /// Why the host could not serve the address if it were assigned to it now.
  private func obstacle(to address: IPAddress, on host: SimulatedHost) -> String? {
    let kernel = host.kernel
    guard host.isNodeRunning, host.vipguard.isRunning else { return "its daemons do not run" }
    guard kernel.isConnected, kernel.hasOwnAddresses, kernel.sysctls.resolves(address.family) else {
      return "it is not on the network"
    }
    guard let service = definition(of: address, on: host) else { return nil }
    if service.options.unit != nil, host.supervisor?.isRunning != true {
      return "it has no supervisor"
    }
    for balancer in service.options.balancers {
      guard kernel.hasNFTables, balancer.isDirect || kernel.canForward(address.family),
        !balancer.backends.map(\.address).allSatisfy(kernel.unreachableBackends.contains)
      else { return "it cannot forward" }
    }
    return service.unitCheck == nil && isDown(service, on: host) ? "its service is down" : nil
  }

  private func isDown(_ service: ServiceAddress, on host: SimulatedHost) -> Bool {
    service.check.map { host.programs.failingChecks.contains($0.probe) } ?? false
  }

  private func cutsOffContainers(_ host: SimulatedHost, from address: IPAddress) -> Bool {
    host.kernel.has(address) || host.kernel.blocksRoutedTraffic(to: address)
  }
}
