import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes
import UnitSupervision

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

  func handshake() { send(.serve(hello(stopSeconds: 3))) }

  func hello(stopSeconds: UInt8) -> GuardHello {
    GuardHello(
      cluster: ClusterID(1, epoch: 1), node: NodeID(1),
      addresses: [.init(address: .unspecified(.v4), interface: "lo")], lifetimeSeconds: stopSeconds,
      port: 1)
  }

  func claim(_ term: Term) {
    renewing = term
    send(.claim(term, until: now + .seconds(2)))
  }

  func send(_ request: GuardRequest) {
    supervisor.receive(request, on: &host, at: now)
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
