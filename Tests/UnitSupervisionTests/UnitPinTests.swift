import Determinism
import GuardProtocol
import RaftTypes
import Testing
import UnitSupervision

@Suite("A pinned unit")
struct UnitPinTests {
  private let fixture = SupervisorFixture.holder()
  private let record: PinRecord

  init() {
    record = PinRecord(GuardPin(Term(1)), of: fixture.hello(stopSeconds: 3))
    fixture.send(.pin(record.pin))
    #expect(fixture.replies == [.pinned(record, rejection: nil)])
    (fixture.renewing, fixture.replies) = (nil, [])
  }

  private func restartSupervisor() {
    (fixture.supervisor, fixture.host.pending) = (UnitSupervisor(unit: "db"), nil)
    fixture.handshake()
  }

  @Test("outlives its lease and its supervisor, and then returns to a lease")
  func outlives() {
    fixture.run(10_000)
    fixture.send(.close)
    #expect(fixture.supervisor.isFinished)
    restartSupervisor()
    fixture.run(10_000)
    fixture.send(.unpin(Term(1), until: fixture.now + .seconds(2)))
    fixture.run(1900)
    #expect(fixture.replies == [.pinned(record, rejection: nil), .pinned(nil, rejection: nil)])
    #expect(fixture.host.memberProcesses == [101] && fixture[.unitActive]?.status == .isTrue)
    fixture.run(300)
    #expect(fixture.host.memberProcesses == [] && fixture.host.pin == .absent)
  }

  @Test("is released only when its processes are gone")
  func release() {
    restartSupervisor()
    fixture.host.lingersAs = .deactivating
    fixture.send(.release(Term(1)))
    fixture.run(1000)
    #expect(fixture.replies.last == .pinned(nil, rejection: nil) && !fixture.host.isPermitted)
    fixture.host.lingersAs = nil
    fixture.run(1000)
    #expect(fixture.replies.last == .released(Term(1)) && fixture.host.memberProcesses == [])
  }

  @Test("is reported and started again after a failure")
  func failure() {
    fixture.host.endMember(.failed)
    fixture.run(9000)
    #expect(fixture[.unitActive]?.status == .isFalse && fixture.host.memberProcesses == [])
    fixture.run(3000)
    #expect(fixture[.unitActive]?.status == .isTrue && fixture.replies.isEmpty)
  }

  @Test("is left alone if its record cannot be read or removed", arguments: [false, true])
  func damagedRecord(isReadable: Bool) {
    if isReadable { fixture.host.pinError = "EROFS" } else { fixture.host.pin = .unreadable("EIO") }
    restartSupervisor()
    fixture.send(.release(Term(1)))
    #expect(fixture.supervisor.isFinished && fixture.host.isPermitted)
    #expect(!fixture.replies.contains(.released(Term(1))) && !fixture.replies.contains(.ready([])))
  }
}
