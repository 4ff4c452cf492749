internal import KeyValueClient

/// 100 addresses on five nodes, of which a follower is killed. Its addresses must be back in time,
/// and neither the other addresses nor consensus may notice.
package struct ManyAddressesTrial {
  package static let watched = 100
  private static let limitMilliseconds: UInt64 = 500

  private let lab: AddressLab
  private let addresses = AddressLab.addresses(watched)

  package init(_ lab: AddressLab) { self.lab = lab }

  package func run(rounds: Int) async throws {
    for address in addresses {
      try await lab.client.defineServiceAddress(members: [
        "address": "\"\(address)\"", "name": "\"web\"",
      ])
    }
    try await lab.settle()
    let firstTerm = try await lab.leadership().term
    var (gaps, paused) = ([UInt64](), 0)
    for number in 0..<rounds {
      let round = try await play(number)
      gaps.append(round.gap)
      paused += round.paused
    }
    let (all, elections) = (Distribution(gaps), try await lab.leadership().term - firstTerm)
    lab.tell("median \(all.quantile(0.5)) ms, at most \(all.max) ms, \(elections) elections")
    try lab.require(
      "all are back within \(Self.limitMilliseconds) ms", all.max <= Self.limitMilliseconds)
    try lab.require("no election", elections == 0)
    try lab.require("the addresses of other nodes answer all the time", paused == 0)
  }

  private func play(_ number: Int) async throws -> (gap: UInt64, paused: Int) {
    try await lab.spread(addresses)
    let (before, leader) = (try await lab.holders(of: addresses), try await lab.leadership().leader)
    let followers = lab.lab.plan.hosts.filter { $0 != leader }
    let victim = followers[number % followers.count]
    let moved = addresses.filter { before[$0] == victim }
    let began = BootClock.now
    var gap: UInt64 = 0
    try await lab.with([(victim, .killed)]) { _ in
      try await lab.holders(of: addresses, except: [victim])
      gap =
        (moved.reduce(began) { max($0, lab.observer.history(of: $1).arrival) } - began) / 1_000_000
      for address in moved {
        try lab.require("a client reaches \(address)", await lab.server(address) != nil)
      }
      // What the move has delayed shows within a sublease.
      try await Task.sleep(for: lab.lab.plan.sublease)
    }
    try await lab.settle()
    let paused = addresses.count {
      before[$0] != victim && lab.observer.history(of: $0).silence(since: began) > 0
    }
    lab.tell(
      "node \(victim) is killed: its \(moved.count) addresses are back after \(gap) ms; "
        + "\(paused) others paused")
    return (gap, paused)
  }
}
