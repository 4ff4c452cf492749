import AddressModel
import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes
import Testing

@testable import GuardCore

/// `faultlab explore --addresses` checks the election itself. These check what the guard does.
@Suite("A guard that takes part in electing the holder")
struct ElectionTests {
  private let harness: GuardHarness
  private var candidacy = Candidacy(interval: .milliseconds(150))
  private var sent: CandidateStatus? { harness.host.heartbeats.last?.statuses.first?.status }

  init() throws {
    harness = try GuardHarness.service()
    candidacy.fitness = .healthy
    _ = try harness.send(.stand(candidacy))
  }

  private func hear(
    cluster: UInt64 = 1, link: Int32? = nil, _ edit: (inout CandidateStatus) -> Void
  )
    throws
  {
    var status = CandidateStatus()
    status.fitness = .healthy
    edit(&status)
    let heartbeat = SegmentHeartbeat(
      cluster: cluster, node: NodeID(2), statuses: [.init(try GuardFixtures.ip(), status)])
    _ = harness.handle(.heartbeat(heartbeat.payloads[0], link: link ?? harness.host.links[0].index))
    _ = try harness.advance(.milliseconds(100))
  }

  private func takeOver() throws {
    _ = try harness.advance(.seconds(1))
    try #require(harness.isHolding)
  }

  @Test("it takes over after the timeout, and its fence stays open only briefly")
  func takeover() throws {
    _ = try harness.advance(.milliseconds(670))
    #expect(!harness.isHolding)
    try takeOver()
    let until = try #require(harness.host.fences[GuardFixtures.ip()])
    #expect(until <= harness.host.clock + candidacy.lease && sent?.isHolder == true)
  }

  @Test("only a holder of its own cluster, on its own link, keeps it waiting")
  func strangers() throws {
    for _ in 0..<10 { try hear { $0.isHolder = true } }
    #expect(!harness.isHolding)
    for _ in 0..<5 {
      try hear(cluster: 2) { $0.isHolder = true }
      try hear(link: 77) { $0.isHolder = true }
    }
    #expect(harness.isHolding)
  }

  @Test("it keeps the address without kvnode, until a healthy standby has waited")
  func withoutNode() throws {
    try takeOver()
    try harness.reconnect(isDead: true)
    _ = try harness.advance(.seconds(10))
    for _ in 0..<45 { try hear { $0.isReady = true } }
    #expect(harness.isHolding)
    for _ in 0..<10 { try hear { $0.isReady = true } }
    #expect(!harness.isHolding)
  }

  @Test("a hung kvnode no longer vouches for the service")
  func hungNode() throws {
    _ = try harness.advance(.seconds(4))
    #expect(sent?.fitness == .doubtful)
  }

  @Test("the next kvnode finds the election first")
  func nextNode() throws {
    try takeOver()
    try harness.reconnect(isDead: true)
    guard case .election(let view, _) = try harness.open(GuardFixtures.serve()).first else {
      Issue.record("the first reply is not the election")
      return
    }
    #expect(view?.holder == NodeID(1) && harness.isHolding)
  }

  @Test("a guard that stops tells the standbys, after it has released the address")
  func shutDown() throws {
    try takeOver()
    try harness.reconciler.shutDown()
    #expect(sent?.isHolder == false && harness.host.managed.isEmpty)
  }

  @Test("a withdrawal keeps the address only under a lease", arguments: [false, true])
  func withdrawal(hasLease: Bool) throws {
    try takeOver()
    let until = harness.host.clock + (hasLease ? .seconds(1) : .zero)
    _ = try harness.send(.withdraw(Term(9), until: until))
    #expect(harness.lease?.until == (hasLease ? until : nil))
    _ = try harness.advance(.seconds(3))
    #expect(!harness.isHolding)
  }

  @Test("a standby that never hears the leader's holder takes over only by order")
  mutating func deaf() throws {
    let holders = SortedMap([(try GuardFixtures.ip(), NodeID(2))])
    for _ in 0..<5 {
      _ = try harness.send(.vouch(holders, at: harness.host.clock))
      _ = try harness.advance(.milliseconds(225))
    }
    _ = try harness.advance(.seconds(2))
    #expect(!harness.isHolding)
    (candidacy.token, candidacy.orderedHolder) = (5, NodeID(1))
    _ = try harness.send(.stand(candidacy))
    try takeOver()
  }

  @Test("a host that has never received a heartbeat waits for one, and says so")
  mutating func unheard() throws {
    candidacy.trustsSilence = false
    _ = try harness.send(.stand(candidacy))
    _ = try harness.advance(.seconds(2))
    #expect(!harness.isHolding)
    try hear { _ in }
    try takeOver()
  }

  @Test("a holder that receives no heartbeats yields to the leader's holder")
  func overruled() throws {
    try takeOver()
    _ = try harness.advance(.seconds(1))
    let holders = SortedMap([(try GuardFixtures.ip(), NodeID(2))])
    _ = try harness.send(.vouch(holders, at: harness.host.clock))
    _ = try harness.advance(.seconds(2))
    #expect(!harness.isHolding)
  }

  @Test("a holder that was alone announces the address when it hears another host")
  func rejoin() {
    var (now, standby) = (harness.host.clock, CandidateStatus())
    var election = SegmentElection(candidacy, of: NodeID(1), isHolder: true, at: now)
    now = now + .seconds(1)
    election.step(hasAddress: true, at: now, wallClock: 0)
    standby.fitness = .healthy
    _ = election.receive(standby, from: NodeID(2), at: now)
    election.step(hasAddress: true, at: now, wallClock: 0)
    #expect(election.announcement == 1)
  }

  @Test("heartbeats survive their encoding in small frames, and damaged ones trap nothing")
  func encoding() throws {
    var random = SeededRandom(seed: 1)
    let entries = try (0..<256).map { number in
      var status = CandidateStatus()
      (status.fitness, status.rank, status.token) = (.failing, random.next(), random.below(1 << 53))
      (status.isHolder, status.isReady, status.isOrdered) = (
        number & 1 > 0, number & 2 > 0, number & 4 > 0
      )
      (status.isConfirmed, status.solicits) = (number & 8 > 0, number & 16 > 0)
      return SegmentHeartbeat.Entry(try GuardFixtures.ip("fd00::\(number)"), status)
    }
    let payloads = SegmentHeartbeat(cluster: 1, node: NodeID(2), statuses: entries).payloads
    #expect(payloads.allSatisfy { $0.count <= 1280 })
    #expect(
      try payloads.flatMap { try SegmentHeartbeat(decoding: ($0 + [0, 0])[...]).statuses }
        == entries)
    for _ in 0..<2000 {
      var damaged = Array(payloads[0].prefix(1 + Int(random.below(1400))))
      damaged[Int(random.below(UInt64(damaged.count)))] = UInt8(random.below(256))
      let decoded = try? SegmentHeartbeat(decoding: damaged[...])
      #expect(decoded?.statuses.allSatisfy { $0.status.token < 1 << 53 } != false)
    }
  }
}
