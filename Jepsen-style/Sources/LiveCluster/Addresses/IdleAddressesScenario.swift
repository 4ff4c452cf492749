internal import Determinism
internal import KeyValueClient
internal import ProcessSupport
internal import RaftTypes

/// Measures a cluster with the maximum number of service addresses while nothing fails: each host's
/// processor time and ARP frames, and how often addresses move.
package struct IdleAddressesScenario {
  private enum Frames: CaseIterable {
    case arp, broadcast

    var match: String { self == .arp ? "ether type arp" : "ether daddr ff:ff:ff:ff:ff:ff" }
    var limit: Double {
      self == .arp ? Limits.idleARPFramesPerSecond : Limits.idleBroadcastsPerSecond
    }
  }

  private let lab: ServiceAddressTestHarness
  private let addresses = (0..<256).map { "10.77.\(2 + $0 / 128).\(100 + $0 % 128)" }
  private var hosts: [Int] { lab.lab.plan.hosts }

  package init(_ lab: ServiceAddressTestHarness) { self.lab = lab }

  package func run(for duration: Duration, onOneNode: Bool, underLoad: Bool) async throws {
    try await prepare(onOneNode: onOneNode)
    // A host that is pinged is not idle.
    if !underLoad { lab.observer.watch([]) }
    let load = underLoad ? try lab.reaper.loadProcessors() : []
    let (before, term) = (try await lab.client.serviceAddresses(), try await lab.leadership().term)
    let startTime = BootClock.now().nanoseconds
    let measured = try await measure(for: duration, before)
    for process in load { process.killAndWait() }
    let moves = Self.moves(from: before, to: try await lab.client.serviceAddresses())
    let elections = try await lab.leadership().term - term
    lab.emit("\(moves) moves of service addresses and \(elections) elections in \(duration)")
    if underLoad {
      let pauses = addresses.map { lab.observer.history(of: $0).downtime(since: startTime) }
      let longest = (pauses.max() ?? 0) / 1_000_000
      lab.emit(
        "\(pauses.count { $0 > 0 }) addresses paused, for at most \(longest) ms"
      )
    }
    lab.observer.watch(addresses)
    try await lab.settle()
    try lab.require("no address moves, nor the VIP", moves == 0 && elections == 0)
    for (kind, peak) in zip(Frames.allCases, measured.peaks) {
      try lab.require(
        "every host sends under \(kind.limit) \(kind) frames in any second", peak < kind.limit)
    }
    guard !underLoad else { return }
    let leader = try await lab.leadership().leader
    let leaderLimit = onOneNode ? Limits.idleSoleHolderPercent : Limits.idleLeaderPercent
    for (host, percent) in zip(hosts, measured.percents) {
      let limit = host == leader ? leaderLimit : Limits.idleProcessorPercent
      try lab.require("host \(host) uses under \(limit) % of a core", percent < limit)
    }
  }

  private func prepare(onOneNode: Bool) async throws {
    lab.observer.watch([])
    for host in hosts {
      try NetworkNamespace(named: TestNetworkTopology.host(host)).sh(
        "ip address add 10.77.2.1\(host)/23 dev eth0")
      for kind in Frames.allCases {
        try TestNetworkTopology.bridges.sh(
          """
          nft 'table netdev frames { counter \(kind)\(host) { }; chain \(kind)\(host) {
            type filter hook ingress device \(TestNetworkTopology.publicPort(host)) priority 0
            \(kind.match) counter name \(kind)\(host); }; }'
          """)
      }
    }
    // The leader has the most work of its own, so it is the worst case for a single holder.
    let leader = try await lab.leadership().leader
    for (index, address) in addresses.enumerated() {
      let holder = onOneNode ? leader : hosts[index % hosts.count]
      let nodes = ([holder] + hosts.filter { $0 != holder }).map { NodeID(UInt64($0)) }
      let definition = ServiceAddressDefinition(
        address, name: "web\(index)", nodes: nodes, failback: .seconds(1))
      try await lab.wait("\(address) is defined") {
        (try? await lab.client.defineServiceAddress(definition)) != nil
      }
    }
    try await lab.wait("every address is on its preferred node", within: .seconds(300)) {
      try await Task.sleep(for: .seconds(1))
      let list = try? await lab.client.serviceAddresses()
      return list?.addresses.allSatisfy { $0.holder == $0.nodes.first } == true
    }
    lab.observer.watch(addresses)
    try await lab.settle()
    // The announcements and first probes of the last claims are not part of the rate at rest.
    try await Task.sleep(for: .seconds(40))
  }

  /// Prints a line for each host, and returns their processor use and each kind's highest rate.
  private func measure(for duration: Duration, _ list: ServiceAddressList) async throws -> (
    percents: [Double], peaks: [Double]
  ) {
    let (start, times, first) = (ContinuousClock.now, try hosts.map(processorTimes), try frames())
    var (last, sampled, peaks) = (first, start, first.map { $0.map { _ in 0.0 } })
    while sampled < start + duration {
      try await Task.sleep(for: .seconds(1))
      let (counts, now) = (try frames(), ContinuousClock.now)
      let seconds = (now - sampled) / .seconds(1)
      for kind in counts.indices {
        peaks[kind] = hosts.indices.map {
          max(peaks[kind][$0], (counts[kind][$0] - last[kind][$0]) / seconds)
        }
      }
      (last, sampled) = (counts, now)
    }
    func text(_ value: Double) -> String { "\((value * 10).rounded() / 10)" }
    var percents: [Double] = []
    for (index, host) in hosts.enumerated() {
      let used = zip(try processorTimes(host), times[index]).map { ($0 - $1) / (sampled - start) }
      let percent = used.reduce(0, +) * 100
      let rates = Frames.allCases.enumerated().map { kind, name in
        let rate = (last[kind][index] - first[kind][index]) / ((sampled - start) / .seconds(1))
        return "\(name) \(text(rate)) (peak \(text(peaks[kind][index])))"
      }
      let held = list.addresses.count { $0.holder == NodeID(UInt64(host)) }
      lab.emit(
        "node \(host): \(held) addresses, \(text(percent)) % of a core "
          + "(vipguard \(text(used[1] * 100)) %), "
          + "frames a second: \(rates.joined(separator: ", "))")
      percents.append(percent)
    }
    return (percents, peaks.map { $0.max() ?? 0 })
  }

  private func processorTimes(_ host: Int) throws -> [Duration] {
    let times = [lab.lab.node(host), lab.lab.vipguard(host)].compactMap { $0?.processorTime }
    try lab.require("kvnode and vipguard run on host \(host)", times.count == 2)
    return times
  }

  /// The frames sent so far, by kind and host.
  private func frames() throws -> [[Double]] {
    let counts = NftablesRules.packets(
      try TestNetworkTopology.bridges.sh(
        "nft list counters table netdev frames"))
    return try Frames.allCases.map { kind in
      try hosts.map {
        guard let count = counts["\(kind)\($0)"] else {
          throw HarnessError("no \(kind) counter for host \($0)")
        }
        return Double(count)
      }
    }
  }

  /// A lower bound if an address has moved more often than its history records.
  private static func moves(from before: ServiceAddressList, to after: ServiceAddressList) -> Int {
    zip(before.addresses, after.addresses).map { old, new in
      max(new.history.count { !old.history.contains($0) }, old.since == new.since ? 0 : 1)
    }.reduce(0, +)
  }
}
