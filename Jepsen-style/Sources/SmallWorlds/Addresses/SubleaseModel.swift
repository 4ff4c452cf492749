internal import AddressOwnership
internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import NetworkTypes
internal import RaftTypes

/// Two `ServiceAddressHolder`s, the leader's `ServiceAddressScheduler` and the address table.
///
/// The log is atomic, since `ModelChecker` covers Raft. Everything that is not delayed by a fault
/// takes no time, which leaves a lease the least margin. A host is only its kernel's deadline.
struct SubleaseModel: TimedModel {
  enum Fault {
    /// The node exchanges nothing with the leader for longer than a lease.
    case cut(Int)
    /// The node applies no entries for that long, but its reports pass.
    case lag(Int)
    case delayResponse(Int), freeze(Int), crash(Int), reboot(Int), fail(Int)
    case move(Int)
    case togglePin, newLeader
  }

  private struct Host {
    var holder: ServiceAddressHolder
    var runID: UInt64
    var applied = LogIndex.zero
    /// When the kernel stops answering for the address.
    var heldUntil = Instant(nanoseconds: 0)
    var pin: UInt64?
    var cutUntil = Instant(nanoseconds: 0)
    var lagsUntil = Instant(nanoseconds: 0)
    var frozenUntil = Instant(nanoseconds: 0)
    var failsUntil = Instant(nanoseconds: 0)
    var delaysResponse = false
    var response: (at: Instant, allowed: [UInt64]?)?
  }

  private static let address = IPAddress(bytes: [10, 0, 0, 1]) ?? .unspecified(.v4)
  private static let times = ServiceAddressTiming(
    maxElectionTimeout: .milliseconds(600), heartbeat: .milliseconds(50))
  private static let outage = TimeSpan.milliseconds(2500)

  private let leaderClock: ModelClock
  private var hosts: [Host] = []
  private var table = AddressTablePreview(Store())
  private var scheduler = ServiceAddressScheduler(times)
  private var term = Term(1)
  private var now = Instant(nanoseconds: 1_000_000_000)

  init(leader: ModelClock, isPinned: Bool) throws(ModelCheckViolation) {
    leaderClock = leader
    hosts = (0..<2).map { Host(holder: Self.holder($0, runID: 1), runID: 1) }
    append(.level(.newest))
    commit(.define(ServiceAddress(Self.address, name: "web", policy: .spread)))
    scheduler.becomeLeader(term, at: leaderClock.local(now))
    try run(for: .seconds(1))
    if isPinned { inject(.togglePin) }
    try run(for: .seconds(1))
    guard hosts[0].heldUntil > now, (hosts[0].pin != nil) == isPinned else {
      throw ModelCheckViolation("served: the first holder never gets the address")
    }
  }

  private static func holder(_ index: Int, runID: UInt64) -> ServiceAddressHolder {
    ServiceAddressHolder(node: NodeID(UInt64(index + 1)), runID: runID, times)
  }

  private var entries: [ServiceAddressEntry] { table.services.entries.values }
  private var hostTime: Instant { leaderClock.opposite.local(now) }

  var faults: [Fault] {
    hosts.indices.flatMap {
      [
        .cut($0), .lag($0), .delayResponse($0), .freeze($0), .crash($0), .reboot($0), .fail($0),
        .move($0),
      ]
    } + [.togglePin, .newLeader]
  }

  mutating func inject(_ fault: Fault) {
    switch fault {
    case .cut(let index): hosts[index].cutUntil = now + Self.outage
    case .lag(let index): hosts[index].lagsUntil = now + Self.outage
    case .delayResponse(let index): hosts[index].delaysResponse = true
    case .freeze(let index): hosts[index].frozenUntil = now + Self.outage
    case .fail(let index): hosts[index].failsUntil = now + Self.outage
    case .reboot(let index):
      (hosts[index].heldUntil, hosts[index].pin) = (now, nil)
      inject(.crash(index))
    // vipguard dies too, so nothing but the kernel ends the lease.
    case .crash(let index):
      hosts[index].runID += 1
      hosts[index].holder = Self.holder(index, runID: hosts[index].runID)
      (hosts[index].applied, hosts[index].response) = (.zero, nil)
    case .move(let index): commit(.move(Self.address, to: NodeID(UInt64(index + 1))))
    case .togglePin:
      commit(.pin(Self.address, entries[0].hold?.pin?.isEnding == false ? .unpin : .pin))
    case .newLeader:
      (scheduler, term) = (ServiceAddressScheduler(Self.times), term.next)
      scheduler.update(entries, index: table.index, at: leaderClock.local(now))
      scheduler.becomeLeader(term, at: leaderClock.local(now))
    }
  }

  mutating func advance() throws(ModelCheckViolation) { try run(for: .milliseconds(330)) }

  mutating func settle() throws(ModelCheckViolation) {
    try run(for: Self.outage + Self.times.sublease + .seconds(1))
    guard let hold = entries[0].hold, hosts[Int(hold.node.number) - 1].heldUntil > now else {
      throw ModelCheckViolation("served: the assignee does not have the address in the end")
    }
    guard hold.pin?.isEnding != true, hosts.contains(where: { $0.pin != nil }) == (hold.pin != nil)
    else { throw ModelCheckViolation("pins: the table and the hosts differ in the end") }
  }

  private mutating func append(_ payload: Payload) {
    let position = LogPosition(term: term, index: table.index.next)
    table.apply(Entry(position: position, logTime: .zero, payload: payload))
    scheduler.update(entries, index: table.index, at: leaderClock.local(now))
  }

  private mutating func commit(_ operation: ServiceAddressOperation) {
    append(.command(Command(.service(operation)).encoded()[...]))
  }

  private mutating func run(for span: TimeSpan) throws(ModelCheckViolation) {
    let end = now + span
    while now < end {
      // A proposal, a report and a claim can follow each other within one instant.
      for _ in 0..<4 {
        let before = table.index
        if scheduler.isDue(at: leaderClock.local(now)) {
          let cluster = AddressClusterView(leader: NodeID(3), members: [NodeID(1), NodeID(2)])
          for operation in scheduler.decide(entries, cluster, at: leaderClock.local(now)) {
            commit(operation)
          }
        }
        for index in hosts.indices where now >= hosts[index].frozenUntil { step(index) }
        guard hosts.count(where: { now < $0.heldUntil }) < 2 else {
          throw ModelCheckViolation("one holder: both hosts have the address")
        }
        if table.index == before { break }
      }
      let due = leaderClock.time(of: scheduler.nextDeadline)
      now = min(end, now + .milliseconds(115), due > now ? due : .distantFuture)
    }
  }

  private mutating func step(_ index: Int) {
    var host = hosts[index]
    defer { hosts[index] = host }
    let (time, isConnected) = (hostTime, now >= host.cutUntil)
    if isConnected, now >= host.lagsUntil, host.applied < table.index {
      host.holder.update(entries, at: time)
      if host.applied == .zero { report(&host) }
      host.applied = table.index
    }
    let health = ServiceHealth(now < host.failsUntil ? .failing : .healthy)
    host.holder.handle(.health(health), to: Self.address, at: time)
    perform(&host)
    if let sent = host.holder.takeDueReport(applied: host.applied, at: time) {
      let node = NodeID(UInt64(index + 1))
      let allowed =
        isConnected
        ? scheduler.handleReport(sent, from: node, entries, at: leaderClock.local(now)) : nil
      host.response = (
        now + (exchange(&host.delaysResponse, with: false) ? .seconds(1) : .zero), allowed
      )
    }
    guard let response = host.response, now >= response.at else { return }
    host.response = nil
    host.holder.handleResponse(response.allowed, at: time)
    perform(&host)
  }

  private func report(_ host: inout Host) {
    let pin = host.pin.map { HostPin.present(.init(number: $0)) } ?? .absent
    host.holder.handle(.hostPin(pin), to: Self.address, at: hostTime)
  }

  private func perform(_ host: inout Host) {
    func send(_ event: ServiceAddressEvent) {
      host.holder.handle(event, to: Self.address, at: hostTime)
    }
    let clock = leaderClock.opposite
    for action in host.holder.reconcile(at: hostTime).map(\.action) {
      switch action {
      case .claim(let number, let until):
        host.heldUntil = clock.time(of: until)
        send(.claimed(number))
      case .renew(_, let until): if host.pin == nil { host.heldUntil = clock.time(of: until) }
      case .release(let number):
        (host.heldUntil, host.pin) = (now, nil)
        report(&host)
        send(.released(number))
      case .pin(let number):
        (host.heldUntil, host.pin) = (.distantFuture, number)
        report(&host)
        send(.pinFinished(failure: nil))
      case .unpin(_, let until):
        (host.heldUntil, host.pin) = (clock.time(of: until), nil)
        report(&host)
      case .forcePin, .probe, .election: break
      }
    }
  }
}
