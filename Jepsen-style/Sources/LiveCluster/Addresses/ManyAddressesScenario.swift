internal import Determinism
internal import KeyValueClient
internal import ProcessSupport

/// Kills one follower in a five-node cluster that has 100 service addresses (floating IPs). The
/// follower's addresses must fail over within the time limit, without interrupting other addresses
/// or causing an election.
package struct ManyAddressesScenario {
  package static let watchedAddressCount = 100
  private static let limitMilliseconds: UInt64 = 500

  private let lab: ServiceAddressTestHarness
  private let addresses = ServiceAddressTestHarness.addresses(watchedAddressCount)

  package init(_ lab: ServiceAddressTestHarness) { self.lab = lab }

  package func run(rounds: Int) async throws {
    for address in addresses {
      try await lab.client.defineServiceAddress(.init(address, name: "web"), ifUnknown: .sendAgain)
    }
    try await lab.settle()
    let firstTerm = try await lab.leadership().term
    var (gaps, paused) = ([UInt64](), 0)
    for number in 0..<rounds {
      let round = try await runRound(number)
      gaps.append(round.gap)
      paused += round.paused
    }
    let (all, elections) = (SampleDistribution(gaps), try await lab.leadership().term - firstTerm)
    lab.emit("median \(all.quantile(0.5)) ms, at most \(all.max) ms, \(elections) elections")
    try lab.require(
      "all are back within \(Self.limitMilliseconds) ms", all.max <= Self.limitMilliseconds)
    try lab.require("no election", elections == 0)
    try lab.require("the addresses of other nodes answer all the time", paused == 0)
  }

  private func runRound(_ number: Int) async throws -> (gap: UInt64, paused: Int) {
    try await lab.spread(addresses)
    let (before, leader) = (try await lab.holders(of: addresses), try await lab.leadership().leader)
    let followers = lab.lab.plan.hosts.filter { $0 != leader }
    let victim = followers[number % followers.count]
    let moved = addresses.filter { before[$0] == victim }
    try lab.require("node \(victim) holds an address", !moved.isEmpty)
    let startTime = BootClock.now().nanoseconds
    var gap: UInt64 = 0
    try await lab.withFaults([(victim, .killed)]) { _ in
      try await lab.holders(of: addresses, except: [victim])
      gap =
        (moved.reduce(startTime) { max($0, lab.observer.history(of: $1).heldSince) } - startTime)
        / 1_000_000
      for address in moved {
        try lab.require("a client reaches \(address)", await lab.server(address) != nil)
      }
      // Keep observing for the duration of one sublease (a node's time-limited permission to hold
      // an address). If the failover kept another node from renewing its sublease, that node would
      // drop its addresses within this time.
      try await Task.sleep(for: lab.lab.plan.sublease)
    }
    try await lab.settle()
    let paused = addresses.count {
      before[$0] != victim && lab.observer.history(of: $0).downtime(since: startTime) > 0
    }
    lab.emit(
      "node \(victim) is killed: its \(moved.count) addresses are back after \(gap) ms; "
        + "\(paused) others paused")
    return (gap, paused)
  }
}
