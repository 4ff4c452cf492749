internal import Determinism
internal import Faults
internal import KeyValueClient

/// Six addresses on five nodes, and one fault after the other, with a connection to each address.
package struct AddressFaultTrial {
  package static let watched = 6
  package static let heading = """
    Milliseconds from the fault until another node answers for the address. For move: how long it
    is silent. For leader: how long an address held elsewhere is silent.

    fault    rounds  median    p99    max   connections broken elsewhere
    """

  private struct Round {
    let number: Int
    let holders: [String: Int]
    let leader: Int
    let term: UInt64
    let began = BootClock.now
    /// The addresses that the fault is meant to move.
    var affected: [String] = []
    var gap: UInt64 = 0
  }

  private static let checkInterval: UInt64 = 200
  private let lab: AddressLab
  private let addresses = AddressLab.addresses(watched)
  private var dice: Dice

  package init(_ lab: AddressLab, seed: UInt64) async throws {
    (self.lab, dice) = (lab, Dice(seed: seed))
    let check =
      "--check http://127.0.0.1:\(LabService.port)/health --interval \(Self.checkInterval)ms"
    for address in addresses {
      _ = try Command.run(
        lab.kvctlCommand("address add \(address) --name web \(check) --rise 1 --fall 1"))
    }
    try await lab.settle()
  }

  /// Prints the table's line for one kind.
  /// - Returns: the promises about time that were missed.
  package mutating func run(_ kind: AddressFaultKind, rounds: Int) async throws -> [String] {
    var (gaps, broken, spared) = ([UInt64](), 0, 0)
    for number in 0..<rounds {
      try await lab.spread(addresses)
      // Not in step with checks and renewals.
      try await Task.sleep(for: .milliseconds(dice.below(Self.checkInterval)))
      var connections: [String: ServiceConnection] = [:]
      for address in addresses {
        connections[address] = await ServiceConnection(to: address)
        try lab.require("a client reaches \(address)", await connections[address]?.get() != nil)
      }
      let (leader, term) = try await lab.leadership()
      var round = Round(
        number: number, holders: try await lab.holders(of: addresses), leader: leader, term: term)
      do {
        try await play(kind, &round)
        try await lab.settle()
      } catch let error as BrokenPromise {
        throw BrokenPromise(description: "\(kind.rawValue), round \(number + 1): \(error)")
      }
      gaps.append((round.gap + 500_000) / 1_000_000)
      for (address, connection) in connections where !round.affected.contains(address) {
        spared += 1
        if await connection.get() == nil { broken += 1 }
      }
    }
    return report(kind, Distribution(gaps), broken: broken, of: spared)
  }

  private func report(
    _ kind: AddressFaultKind, _ gaps: Distribution, broken: Int, of spared: Int
  ) -> [String] {
    let (median, high) = (gaps.quantile(0.5), gaps.quantile(0.99))
    let columns = [
      (UInt64(gaps.count), 15 - kind.rawValue.count), (median, 8), (high, 7), (gaps.max, 7),
    ]
    let figures = columns.map {
      String(repeating: " ", count: max(1, $1 - "\($0)".count)) + "\($0)"
    }
    lab.tell(kind.rawValue + figures.joined() + "   \(broken) of \(spared)")
    let bounds = kind.bounds(
      sublease: UInt64(lab.lab.plan.sublease / .milliseconds(1)), checkInterval: Self.checkInterval)
    var missed: [String] = []
    if median > bounds.median { missed.append("the median is above \(bounds.median) ms") }
    if high > bounds.high { missed.append("the p99 is above \(bounds.high) ms") }
    if broken > 0, kind != .several { missed.append("connections to other addresses broke") }
    return missed.map { "\(kind.rawValue): \($0)" }
  }

  private mutating func play(_ kind: AddressFaultKind, _ round: inout Round) async throws {
    let hosts = lab.lab.plan.hosts.shuffled(&dice)
    switch kind {
    case .move: try await move(&round)
    case .sick: try await strike([(hosts[0], .sick)], &round)
    case .kill: try await strike([(hosts[0], .killed)], &round)
    case .link: try await strike([(hosts[0], .unplugged)], &round)
    case .freeze: try await strike([(hosts[0], .frozen)], &round)
    case .oneWay: try await strike([(hosts[0], round.number % 2 == 0 ? .mute : .deaf)], &round)
    case .leader: try await changeLeader(&round)
    case .several:
      let faults = HostFault.allCases.filter { $0 != .sick }
      try await strike(
        [(hosts[0], faults.pick(&dice)), (hosts[1], faults.pick(&dice)), (hosts[2], .sick)], &round)
    }
  }

  /// Keeps the faults in force until clients reach these hosts' addresses elsewhere.
  private func strike(
    _ faults: [(host: Int, fault: HostFault)], _ round: inout Round, then pause: Duration = .zero
  ) async throws {
    let victims = faults.map(\.host)
    let affected = round.holders.filter { victims.contains($1) }
    round.affected = Array(affected.keys)
    try await lab.with(faults) { began in
      try await lab.holders(of: addresses, except: victims)
      for (address, host) in affected {
        let arrival = lab.observer.history(of: address).arrival
        round.gap = max(round.gap, arrival - min(arrival, began[host] ?? 0))
      }
      for address in affected.keys {
        let server = await lab.server(address)
        try lab.require("a client reaches \(address)", server.map(victims.contains) == false)
      }
      try await Task.sleep(for: pause)
    }
  }

  /// The address serves on until its holder hears of the move.
  private mutating func move(_ round: inout Round) async throws {
    let address = addresses.pick(&dice)
    let from = round.holders[address] ?? 0
    round.affected = [address]
    try await lab.move(address, to: lab.lab.plan.hosts.filter { $0 != from }.pick(&dice))
    try await lab.holders(of: [address], except: [from])
    round.gap = lab.observer.history(of: address).silence(since: round.began)
  }

  /// Watches until the old leader's last subleases have expired.
  private func changeLeader(_ round: inout Round) async throws {
    let span = lab.lab.plan.sublease * 1.2
    if let fault = [nil, HostFault.killed, .frozen][round.number % 3] {
      try await strike([(round.leader, fault)], &round, then: span)
    } else {
      _ = try await lab.client.transferLeadership(to: nil)
      try await Task.sleep(for: span)
    }
    try await lab.wait("there is a new term") { try await lab.leadership().term > round.term }
    round.gap = addresses.filter { !round.affected.contains($0) }
      .reduce(0) { max($0, lab.observer.history(of: $1).silence(since: round.began)) }
  }
}
