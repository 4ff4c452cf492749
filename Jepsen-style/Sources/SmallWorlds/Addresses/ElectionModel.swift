internal import Determinism
internal import GuardCore
internal import GuardProtocol
internal import RaftTypes

/// Hosts that run `SegmentElection`, a segment on which frames cross, and one client.
struct ElectionModel: TimedModel {
  enum Fault {
    case powerOff(Int), reboot(Int), freeze(Int)
    /// The host neither sends nor receives for a while.
    case isolate(Int)
    /// The host's next two heartbeats are lost.
    case loseFrames(Int)
    case fail(Int), loseNode(Int), leave(Int), order(Int)
    case toggleQuorum
  }

  private struct Host {
    let node: NodeID
    let clock: ModelClock
    /// Nil while the host is off.
    var election: SegmentElection?
    var candidacy = Candidacy(interval: ElectionModel.interval)
    var beatAt = Instant(nanoseconds: 0)
    var fenceUntil = Instant(nanoseconds: 0)
    var frozenUntil = Instant(nanoseconds: 0)
    var isolatedUntil = Instant(nanoseconds: 0)
    var framesToLose = 0
    /// vipguard repeats an announcement.
    var repeatAt = Instant.distantFuture
  }

  private static let interval = TimeSpan.milliseconds(150)
  /// Also how long a frame takes, so that decisions race far more often than on a real segment.
  private static let step = TimeSpan.milliseconds(30)
  private static let outage = TimeSpan.milliseconds(900)

  private var hosts: [Host]
  private var now = Instant(nanoseconds: 1_000_000_000)
  private var inFlight: [(from: Int, status: CandidateStatus)] = []
  private var hasQuorum: Bool
  private var vouchAt = Instant(nanoseconds: 0)
  private var vouched: Int?
  /// Where the client sends its packets: to the host whose announcement it saw last.
  private var neighbor: Int?
  private var highestToken: UInt64 = 0
  private var lastFrameAt = Instant(nanoseconds: 0)
  /// The last time with exactly one holder, or with a fault in effect.
  private var excusedAt = Instant(nanoseconds: 0)
  /// The holder, while no fault has given a reason to replace it.
  private var rightful: Int?
  /// The target of an order, if that is the only fault so far.
  private var ordered: Int?
  private var hasFault = false
  private var hasIsolated = false
  private var hasLostFrames = false

  init(hosts count: Int, hasQuorum: Bool) throws(ModelCheckViolation) {
    self.hasQuorum = hasQuorum
    hosts = (0..<count).map { Host(node: NodeID(UInt64($0 + 1)), clock: $0 == 0 ? .slow : .fast) }
    for index in hosts.indices {
      (hosts[index].candidacy.fitness, hosts[index].candidacy.rank) = (.healthy, UInt16(index))
      boot(index, isHolder: index == 0)
    }
    (neighbor, rightful, excusedAt) = (0, 0, now)
    try run(for: .seconds(3))
  }

  var faults: [Fault] {
    let running = hosts.indices.filter { hosts[$0].election != nil }
    return running.flatMap {
      [
        .powerOff($0), .reboot($0), .freeze($0), .isolate($0), .loseFrames($0), .fail($0),
        .loseNode($0), .leave($0), .order($0),
      ]
    } + [.toggleQuorum]
  }

  mutating func inject(_ fault: Fault) {
    (excusedAt, ordered) = (now, nil)
    defer { hasFault = true }
    var harmed: Int?
    switch fault {
    case .powerOff(let index): (hosts[index].election, harmed) = (nil, index)
    case .reboot(let index):
      boot(index, isHolder: false)
      harmed = index
    case .freeze(let index): (hosts[index].frozenUntil, harmed) = (now + Self.outage, index)
    case .isolate(let index):
      (hosts[index].isolatedUntil, hasIsolated) = (now + Self.outage, true)
      // The earlier holder stays after a partition, unless the leader has vouched for the other.
      harmed = index
    case .loseFrames(let index):
      // More lost frames in a row are a partition.
      if hasLostFrames { harmed = rightful }
      (hosts[index].framesToLose, hasLostFrames) = (2, true)
    case .fail(let index): (hosts[index].candidacy.fitness, harmed) = (.failing, index)
    case .loseNode(let index): (hosts[index].candidacy.fitness, harmed) = (.doubtful, index)
    case .leave(let index): (hosts[index].candidacy.isLeaving, harmed) = (true, index)
    case .order(let index):
      if !hasFault { ordered = index }
      hosts[index].candidacy.token = max(highestToken + 1, now.nanoseconds / 1000)
      (hosts[index].candidacy.orderedHolder, harmed) = (hosts[index].node, rightful)
    case .toggleQuorum: hasQuorum.toggle()
    }
    if harmed == rightful { rightful = nil }
  }

  mutating func advance() throws(ModelCheckViolation) { try run(for: Self.step * 4) }

  mutating func settle() throws(ModelCheckViolation) {
    let isDoubtful = hosts.contains { $0.candidacy.fitness == .doubtful }
    try run(for: .seconds(isDoubtful ? 10 : 5))
    let candidates = hosts.filter { $0.election != nil && !$0.candidacy.isLeaving }
    guard !candidates.isEmpty else { return }
    guard holders.count == 1, let index = holders.first else {
      throw ModelCheckViolation("one holder: there are \(holders.count) in the end")
    }
    let own = hosts[index].candidacy
    let isBest = own.fitness == .healthy && !own.isLeaving
    guard isBest || !candidates.contains(where: { $0.candidacy.fitness == .healthy }) else {
      throw ModelCheckViolation("healthy holder: host \(index) stays beside a healthy standby")
    }
    if let ordered, index != ordered {
      throw ModelCheckViolation("orders: host \(index) holds the address, and not host \(ordered)")
    }
    guard neighbor == index else { throw ModelCheckViolation("clients follow: one does not") }
    guard hosts.allSatisfy({ $0.election?.token ?? 0 <= hosts[index].election?.token ?? 0 }) else {
      throw ModelCheckViolation("tokens grow: the holder's is not the highest")
    }
    guard !hasQuorum || !isBest || now > lastFrameAt + .milliseconds(500) else {
      throw ModelCheckViolation("quiet with a quorum: heartbeats go on")
    }
  }

  private var holders: [Int] {
    hosts.indices.filter { hosts[$0].election != nil && now < hosts[$0].fenceUntil }
  }

  private mutating func boot(_ index: Int, isHolder: Bool) {
    let host = hosts[index]
    hosts[index].candidacy.orderedHolder = nil
    hosts[index].election = SegmentElection(
      hosts[index].candidacy, of: host.node, isHolder: isHolder, at: host.clock.local(now))
    hosts[index].fenceUntil = isHolder ? now + host.candidacy.lease : now
  }

  private mutating func run(for span: TimeSpan) throws(ModelCheckViolation) {
    let end = now + span
    while now < end {
      now = now + Self.step
      for (sender, status) in exchange(&inFlight, with: []) {
        for index in hosts.indices where isConnected(index) {
          let (node, time) = (hosts[sender].node, hosts[index].clock.local(now))
          _ = hosts[index].election?.receive(status, from: node, at: time)
        }
      }
      if hasQuorum, now >= vouchAt { vouch() }
      for index in hosts.indices where now >= hosts[index].frozenUntil { step(index) }
      try check()
    }
  }

  private func isConnected(_ index: Int) -> Bool { now >= hosts[index].isolatedUntil }

  /// The leader keeps to the holder that it knows, and reaches the hosts by the same network.
  private mutating func vouch() {
    vouchAt = now + .milliseconds(210)
    let healthy = holders.filter { isConnected($0) && hosts[$0].candidacy.fitness == .healthy }
    vouched = healthy.first { $0 == vouched } ?? healthy.first
    guard let node = vouched.map({ hosts[$0].node }) else { return }
    for index in hosts.indices where isConnected(index) {
      let time = hosts[index].clock.local(now)
      hosts[index].election?.vouch(for: node, at: time)
    }
  }

  private mutating func step(_ index: Int) {
    var host = hosts[index]
    guard var election = host.election else { return }
    let (time, announcement) = (host.clock.local(now), election.announcement)
    let isBeat = time >= host.beatAt
    if isBeat { host.beatAt = time + Self.interval / 2 + Self.interval / 3 }
    if election.isHolder, now >= host.fenceUntil { election.resign(at: time) }
    election.candidacy = host.candidacy
    // The second host's wall clock is far behind.
    let wallClock = index == 1 ? 0 : now.nanoseconds / 1000
    election.step(hasAddress: election.isHolder, at: time, wallClock: wallClock)
    if !election.isHolder {
      host.fenceUntil = now
    } else if isBeat || now >= host.fenceUntil {
      host.fenceUntil = host.clock.time(of: time + host.candidacy.lease)
    }
    if election.announcement != announcement || now >= host.repeatAt {
      host.repeatAt = election.announcement == announcement ? .distantFuture : now + .seconds(1)
      if election.isHolder, isConnected(index) { neighbor = index }
    }
    highestToken = max(highestToken, election.token)
    if let status = election.takeDueStatus(isBeat: isBeat, at: time) {
      lastFrameAt = now
      if host.framesToLose == 0, isConnected(index) { inFlight.append((index, status)) }
      host.framesToLose = max(0, host.framesToLose - 1)
    }
    host.election = election
    hosts[index] = host
  }

  private mutating func check() throws(ModelCheckViolation) {
    let holders = holders
    // A client that loses its neighbor resolves the address again.
    if neighbor.map({ hosts[$0].election == nil || !isConnected($0) }) ?? true {
      neighbor = holders.first(where: isConnected) ?? neighbor
    }
    if let rightful, !holders.contains(rightful) {
      throw ModelCheckViolation("no needless move: host \(rightful) gives the address up")
    }
    // Only a heartbeat that arrives ties the standby's timer to the holder's fence.
    if !hasIsolated, !hasLostFrames, vouchAt.nanoseconds == 0, holders.count > 1,
      holders.contains(where: { now < hosts[$0].frozenUntil })
    {
      throw ModelCheckViolation("fence: a frozen holder overlaps with its successor")
    }
    let hasCandidate = hosts.contains { $0.election != nil && !$0.candidacy.isLeaving }
    if holders.count == 1 || holders.isEmpty && !hasCandidate
      || hosts.contains(where: { now < max($0.isolatedUntil, $0.frozenUntil) })
    {
      excusedAt = now
    }
    guard now > excusedAt + .seconds(1) else { return }
    throw ModelCheckViolation("one holder: there are \(holders.count) for a second")
  }
}
