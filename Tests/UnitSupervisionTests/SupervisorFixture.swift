import Determinism
import GuardProtocol
import RaftTypes
import UnitSupervision

/// A wrapper and its member. Jobs end at once, unless a test says otherwise.
struct ScriptedUnitHost: UnitHost {
  var snapshot = UnitSnapshot(units: [.init("db", .inactive), .init("db@main", .inactive)])
  var memberProcesses: [Int32]? = []
  var isPermitted = false
  var isResponding = true
  var startsAs = UnitStatus.State.active
  /// The member's state after a stop job that leaves its processes. Nil for a clean stop.
  var lingersAs: UnitStatus.State?
  var isKillable = true
  var pending: SystemdRequest?
  var requests = 0
  private var starts: Int32 = 0

  var member: UnitStatus {
    get { snapshot.units[1] }
    set { snapshot.units[1] = newValue }
  }

  mutating func startMember() {
    starts += 1
    (member.state, member.job) = (startsAs, startsAs == .activating ? .start : nil)
    (member.invocation, member.mainProcess) = ("run \(starts)", 100 + starts)
    memberProcesses = [100 + starts]
  }

  mutating func endMember(_ state: UnitStatus.State, job: UnitStatus.Job? = nil) {
    (member.state, member.job, member.mainProcess, memberProcesses) = (state, job, nil, [])
  }

  mutating func perform(_ request: SystemdRequest) -> UnitSnapshot? {
    guard isResponding else { return nil }
    if request == .start, isPermitted, snapshot.jobError == nil {
      snapshot.units[0].state = .active
      if startsAs != .inactive { startMember() }
    } else if case .stop = request {
      snapshot.units[0].state = .inactive
      if let lingersAs {
        (member.state, member.job) = (lingersAs, nil)
      } else {
        endMember(.inactive)
      }
    }
    return snapshot
  }

  mutating func submit(_ request: SystemdRequest) {
    precondition(pending == nil, "two requests are in progress")
    (pending, requests) = (request, requests + 1)
  }

  mutating func setPermit(_ isPermitted: Bool) -> String? {
    self.isPermitted = isPermitted
    return nil
  }

  func processes(of unit: UnitStatus) -> [Int32]? {
    unit.name == member.name ? memberProcesses : []
  }

  mutating func kill(_ unit: UnitStatus) {
    if isKillable, unit.name == member.name { memberProcesses = [] }
  }

  func log(_ line: String) {}
}

/// Plays kvnode and the event loop. Leases last 2 s, and the stop timeout is 3 s.
final class SupervisorFixture {
  var host = ScriptedUnitHost()
  var supervisor = UnitSupervisor(unit: "db")
  var now = Instant(nanoseconds: 1_000_000_000_000)
  var renewing: Term?
  /// Without conditions and renewals.
  var replies: [GuardReply] = []
  var conditions: [HostCondition] = []
  var renewedUntil: Instant?

  static func standby() -> SupervisorFixture {
    let fixture = SupervisorFixture()
    fixture.handshake()
    fixture.run(100)
    fixture.replies = []
    return fixture
  }

  static func holder() -> SupervisorFixture {
    let fixture = standby()
    fixture.claim(Term(1))
    fixture.run(900)
    precondition(fixture.replies == [.claimed(Term(1))])
    (fixture.replies, fixture.conditions) = ([], [])
    return fixture
  }

  subscript(kind: HostCondition.Kind) -> HostCondition? { conditions.last { $0.kind == kind } }

  var failure: String? {
    conditions.last { $0.kind == .unitActive && $0.status == .isFalse }
      .map { String($0.reason.prefix { $0 != ";" }) }
  }

  func handshake() {
    let hello = GuardHello(
      cluster: ClusterID(1, epoch: 1), node: NodeID(1), addresses: [], lifetimeSeconds: 3,
      port: 1)
    send(.serve(hello))
  }

  func claim(_ term: Term) {
    renewing = term
    send(.claim(term, until: now + .seconds(2)))
  }

  func send(_ request: GuardRequest) {
    supervisor.receive(request, at: now)
    step()
  }

  func run(_ milliseconds: Int) {
    for _ in 0..<milliseconds / 10 {
      now = now + .milliseconds(10)
      if let request = host.pending.take() {
        supervisor.complete(host.perform(request), at: now)
        step()
      }
      if let renewing, now.nanoseconds % 500_000_000 == 0 {
        send(.renew(renewing, until: now + .seconds(2)))
      }
      if now >= supervisor.nextStep { step() }
    }
  }

  func step() {
    for reply in supervisor.step(on: &host, at: now) {
      if case .condition(let condition) = reply {
        conditions.append(condition)
      } else if case .renewed(_, let until) = reply {
        renewedUntil = until
      } else {
        replies.append(reply)
      }
    }
  }
}
