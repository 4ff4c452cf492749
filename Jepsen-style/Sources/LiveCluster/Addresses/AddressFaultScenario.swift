internal import Determinism
package import Exemptions
internal import Faults
internal import KeyValueClient
internal import ProcessSupport

/// Injects one fault after another into five nodes with six service addresses, keeping a connection
/// open to each address.
package struct AddressFaultScenario {
  package static let watchedAddressCount = 6
  package static let heading = """
    Milliseconds from the fault until another node answers for the address. For move: how long it
    is silent. For leader: how long an address held elsewhere is silent.

    fault    rounds  median    p99    max   connections broken elsewhere
    """

  private struct FaultRound {
    let number: Int
    let holders: [String: Int]
    let leader: Int
    let term: UInt64
    let startTime = BootClock.now().nanoseconds
    /// The addresses that the fault is meant to move.
    var affected: [String] = []
    var downtime: UInt64 = 0
  }

  private static let checkInterval: UInt64 = 200
  private let lab: ServiceAddressTestHarness
  private let addresses = ServiceAddressTestHarness.addresses(watchedAddressCount)
  private var random: SeededRandom
  package private(set) var exemptions = LiveExemptionTally()

  package init(_ lab: ServiceAddressTestHarness, seed: UInt64) async throws {
    (self.lab, random) = (lab, SeededRandom(seed: seed))
    let check =
      "--check http://127.0.0.1:\(TestBackendHTTPServer.port)/health "
      + "--interval \(Self.checkInterval)ms"
    for address in addresses {
      _ = try ExternalCommand.run(
        lab.kvctlCommand("address add \(address) --name web \(check) --rise 1 --fall 1"))
    }
    try await lab.settle()
  }

  /// Injects faults of one kind `rounds` times and prints a row of downtime statistics.
  /// - Returns: A message for each availability target that was missed.
  package mutating func run(_ kind: AddressFaultKind, rounds: Int) async throws -> [String] {
    var (gaps, broken, unaffected) = ([UInt64](), 0, 0)
    for number in 0..<rounds {
      try await lab.spread(addresses)
      // Wait a random time, so that the fault does not always start at the same point in the health
      // check and sublease renewal cycles. A sublease is a node's time-limited permission to hold
      // an address.
      try await Task.sleep(for: .milliseconds(random.below(Self.checkInterval)))
      var connections: [String: TestBackendConnection] = [:]
      for address in addresses {
        connections[address] = await TestBackendConnection(to: address)
        try lab.require("a client reaches \(address)", await connections[address]?.get() != nil)
      }
      let (leader, term) = try await lab.leadership()
      var round = FaultRound(
        number: number, holders: try await lab.holders(of: addresses), leader: leader, term: term)
      do {
        try await runRound(kind, &round)
        try await lab.settle()
      } catch let error as ServiceAddressViolationError {
        throw ServiceAddressViolationError(
          description: "\(kind.rawValue), round \(number + 1): \(error)")
      }
      // The leader fault is measured at the addresses that it does not affect.
      let isVoid = kind != .leader && round.affected.isEmpty
      exemptions.record(.faultWithoutAddress, if: isVoid)
      if !isVoid { gaps.append((round.downtime + 500_000) / 1_000_000) }
      for (address, connection) in connections where !round.affected.contains(address) {
        unaffected += 1
        if await connection.get() == nil { broken += 1 }
      }
    }
    if kind == .several { exemptions.record(.connectionUnderSeveralFaults, broken, in: unaffected) }
    return report(kind, SampleDistribution(gaps), broken: broken, of: unaffected)
  }

  private func report(
    _ kind: AddressFaultKind, _ gaps: SampleDistribution, broken: Int, of unaffected: Int
  ) -> [String] {
    let (median, p99) = (gaps.quantile(0.5), gaps.quantile(0.99))
    let columns = [
      (UInt64(gaps.count), 15 - kind.rawValue.count), (median, 8), (p99, 7), (gaps.max, 7),
    ]
    let figures = columns.map {
      String(repeating: " ", count: max(1, $1 - "\($0)".count)) + "\($0)"
    }
    lab.emit(kind.rawValue + figures.joined() + "   \(broken) of \(unaffected)")
    let bounds = kind.bounds(
      sublease: UInt64(lab.lab.plan.sublease / .milliseconds(1)), checkInterval: Self.checkInterval)
    var missed = gaps.count == 0 ? ["no round moved an address"] : []
    if median > bounds.median { missed.append("the median is above \(bounds.median) ms") }
    if p99 > bounds.high { missed.append("the p99 is above \(bounds.high) ms") }
    if broken > 0, kind != .several { missed.append("connections to other addresses broke") }
    return missed.map { "\(kind.rawValue): \($0)" }
  }

  private mutating func runRound(_ kind: AddressFaultKind, _ round: inout FaultRound) async throws {
    let hosts = lab.lab.plan.hosts.shuffled(&random)
    switch kind {
    case .move: try await move(&round)
    case .sick: try await inject([(hosts[0], .sick)], &round)
    case .kill: try await inject([(hosts[0], .killed)], &round)
    case .link: try await inject([(hosts[0], .unplugged)], &round)
    case .freeze: try await inject([(hosts[0], .frozen)], &round)
    case .oneWay: try await inject([(hosts[0], round.number % 2 == 0 ? .mute : .deaf)], &round)
    case .leader: try await changeLeader(&round)
    case .several:
      let faults = HostFault.allCases.filter { $0 != .sick }
      try await inject(
        [(hosts[0], faults.pick(&random)), (hosts[1], faults.pick(&random)), (hosts[2], .sick)],
        &round)
    }
  }

  /// Injects `faults` and keeps them active until the affected hosts' addresses have failed over
  /// and are reachable again.
  private func inject(
    _ faults: [(host: Int, fault: HostFault)], _ round: inout FaultRound,
    then pause: Duration = .zero
  ) async throws {
    let victims = faults.map(\.host)
    let affected = round.holders.filter { victims.contains($1) }
    round.affected = Array(affected.keys)
    try await lab.withFaults(faults) { startTime in
      try await lab.holders(of: addresses, except: victims)
      for (address, host) in affected {
        let arrival = lab.observer.history(of: address).heldSince
        round.downtime = max(round.downtime, arrival - min(arrival, startTime[host] ?? 0))
      }
      for address in affected.keys {
        let server = await lab.server(address)
        try lab.require("a client reaches \(address)", server.map(victims.contains) == false)
      }
      try await Task.sleep(for: pause)
    }
  }

  /// Moves one address to another host and measures how long pings go unanswered. Downtime does not
  /// start at the move request, because the old host keeps serving the address until it applies
  /// that request.
  private mutating func move(_ round: inout FaultRound) async throws {
    let address = addresses.pick(&random)
    let from = round.holders[address] ?? 0
    round.affected = [address]
    try await lab.move(address, to: lab.lab.plan.hosts.filter { $0 != from }.pick(&random))
    try await lab.holders(of: [address], except: [from])
    round.downtime = lab.observer.history(of: address).downtime(since: round.startTime)
  }

  /// Forces a leader change and measures the downtime of addresses held by the other nodes. The
  /// measurement continues until every sublease (time-limited permission to hold an address) from
  /// the old leader has expired.
  private func changeLeader(_ round: inout FaultRound) async throws {
    let span = lab.lab.plan.sublease * 1.2
    if let fault = [nil, HostFault.killed, .frozen][round.number % 3] {
      try await inject([(round.leader, fault)], &round, then: span)
    } else {
      _ = try await lab.client.transferLeadership(to: nil)
      try await Task.sleep(for: span)
    }
    try await lab.wait("there is a new term") { try await lab.leadership().term > round.term }
    round.downtime = addresses.filter { !round.affected.contains($0) }
      .reduce(0) { max($0, lab.observer.history(of: $1).downtime(since: round.startTime)) }
  }
}
