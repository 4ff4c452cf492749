internal import Exemptions

/// Compares the latest probes with the latest status. It does no I/O.
struct HostPropertyChecker: Sendable {
  let addresses: [TestAddress]
  let paths: [ClientPath]
  /// Lacks the addresses whose last status request failed.
  var reported: [TestAddress: ReportedAddress] = [:]
  /// The paths that the current fault itself may cut.
  var excused: Set<ClientPath> = []
  /// The excused paths that were really cut during the current fault.
  private var cutByFault: Set<ClientPath> = []
  var exemptions = LiveExemptionTally()
  /// How long status may be wrong during the current fault.
  var statusLag = Limits.statusLag
  private(set) var holders = HolderProbe.Sweep()
  private(set) var reachable: Set<ClientPath> = []
  private(set) var evidenceSeen: [TestAddress: Set<HolderProbe.Evidence>] = [:]
  /// Each violation, with the state when it was first found.
  var violations: [HostViolation: String] = [:]
  /// Discrepancies that become violations if they last, with the time when each began.
  private(set) var discrepancies: [HostViolation: ContinuousClock.Instant] = [:]

  init(_ addresses: [TestAddress]) {
    (self.addresses, paths) = (addresses, ClientPath.all(to: addresses))
  }

  mutating func record(_ violation: HostViolation) {
    if violations[violation] == nil { violations[violation] = summary }
  }

  mutating func observe(holders sweep: HolderProbe.Sweep) {
    holders = sweep
    for (address, hosts) in sweep {
      for evidence in hosts.values { evidenceSeen[address, default: []].formUnion(evidence) }
      guard hosts.count > 1 else { continue }
      record(
        HostViolation(.exclusive, "\(address.label) is active on hosts \(hosts.keys.sorted())"))
    }
  }

  mutating func observe(reachable paths: Set<ClientPath>, at now: ContinuousClock.Instant) {
    reachable = paths
    let earlier = discrepancies
    discrepancies = [:]
    var found: [(HostViolation, Duration)] = []
    for address in addresses {
      let contradictions = statusDiscrepancies(address)
      exemptions.record(.missingAddressStatus, if: reported[address.primary] == nil)
      exemptions.record(.laggingAddressStatus, if: !contradictions.isEmpty)
      found += contradictions
    }
    for (violation, limit) in found + unexcusedCuts() {
      let since = earlier[violation] ?? now
      discrepancies[violation] = since
      if now - since > limit { record(violation) }
    }
  }

  /// Withdraws the excuses of the fault that has ended, and counts those that it needed.
  mutating func endFault() {
    exemptions.record(.pathCutByFault, cutByFault.count, in: 1)
    (excused, cutByFault, statusLag) = ([], [], Limits.statusLag)
  }

  /// The only host on which the address is active, if a client reaches it there.
  func server(of address: TestAddress) -> Int? {
    reachable.contains(.client(address)) && holders[address]?.count == 1
      ? holders[address]?.keys.first : nil
  }

  /// The addresses that do not serve, or that status does not call healthy where they serve.
  var unserved: [TestAddress] {
    addresses.filter {
      guard let status = reported[$0.primary], let host = server(of: $0) else { return true }
      return !status.isHealthy || status.holder != host
    }
  }

  var lackingStandbys: [TestAddress] {
    addresses.filter { reported[$0.primary]?.standbys.count != $0.hosts.count - 1 }
  }

  /// Whether waiting longer could not turn a present discrepancy into a new violation.
  var isConclusive: Bool { discrepancies.keys.allSatisfy { violations[$0] != nil } }

  var summary: String {
    addresses.map { address in
      let active = holders[address, default: [:]].map {
        "host \($0) (\($1.map(\.rawValue).sorted().joined(separator: ", ")))"
      }
      let status = reported[address.primary].map {
        "\($0.isHealthy ? "healthy" : "not healthy") on \($0.holder.map(String.init) ?? "none"), "
          + "standbys \($0.standbys) \($0.remarks)"
      }
      return "    \(address.label): \(reachable.contains(.client(address)) ? "" : "un")reachable, "
        + "active on [\(active.sorted().joined(separator: ", "))]; status: \(status ?? "none")"
    }.joined(separator: "\n")
  }

  private func statusDiscrepancies(_ address: TestAddress) -> [(HostViolation, Duration)] {
    guard let status = reported[address.primary] else { return [] }
    var found: [(String, Duration)] = []
    if !reachable.contains(.client(address)) {
      if status.isHealthy {
        found.append(("is reported healthy, but unreachable", statusLag))
      }
      if !status.standbys.isEmpty {
        found.append(("is unreachable, and no reported standby takes over", Limits.takeoverTime))
      }
    } else if status.isHealthy, let host = server(of: address), host != status.holder {
      found.append(("is served by host \(host), but reported elsewhere", Limits.statusLag))
    }
    return found.map { (HostViolation(.truthful, "\(address.label) \($0)"), $1) }
  }

  /// A container need only reach the addresses that the client host reaches.
  private mutating func unexcusedCuts() -> [(HostViolation, Duration)] {
    let cut = paths.filter { path in
      !reachable.contains(path) && path.target.map { reachable.contains(.client($0)) } != false
    }
    let others = cut.filter { path in
      guard case .container(let host, let address) = path else { return true }
      return !address.isDirect || server(of: address) != host
    }
    exemptions.record(.directModeContainer, cut.count - others.count, in: 1)
    cutByFault.formUnion(excused.intersection(others))
    return others.filter { !excused.contains($0) }
      .map { (HostViolation(.harmless, "no traffic from \($0.label)"), Limits.statusLag) }
  }
}
