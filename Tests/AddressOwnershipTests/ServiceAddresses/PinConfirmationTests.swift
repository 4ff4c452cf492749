import ClientProtocol
import Determinism
import RaftTypes
import Testing

@testable import AddressOwnership

@Suite("Confirming the end of a pin")
struct PinConfirmationTests {
  private let now = Instant(nanoseconds: 1)

  @Test("only a current report of the pin's absence ends it, and none ends a restored one")
  func leader() {
    func step(
      _ found: HostPin, applied: UInt64, isRestored: Bool = false, number: UInt64 = 5,
      run: UInt64 = 1
    ) -> PinArbiter.Step? {
      var entry = SchedulerHarness().entries[0]
      var pin = AddressPin(at: LogIndex(9))
      (pin.isEnding, pin.isRestored) = (true, isRestored)
      entry.hold = AddressAssignment(
        number: number, node: NodeID(1), runID: run, releaseDelay: .zero, since: .zero,
        reason: .free)
      entry.hold?.pin = pin
      var report = AddressCandidateReport(runID: 1, releaseDelay: .zero)
      (report.appliedIndex, report.pins[entry.service.address]) = (LogIndex(applied), found)
      var record = CandidateHealthRecord(report, at: now)
      record.staleAt = .distantFuture
      return PinArbiter(reports: SortedMap([(NodeID(1), record)]), subleases: .init(), now: now)
        .step(for: entry)
    }
    #expect(step(.absent, applied: 9) == .end(assignment: 5, LogIndex(9)))
    #expect(step(.absent, applied: 8) == .wait)
    #expect(step(.absent, applied: 8, run: 2) == .wait)
    #expect(step(.absent, applied: 9, number: 10) == .wait)
    #expect(step(.unknown, applied: 9) == .wait)
    #expect(step(.absent, applied: 9, isRestored: true) == .wait)
  }

  @Test(
    "a blocked holder gets one new assignment when a rejected pin is gone", arguments: [1, 2])
  func rival(run: UInt64) {
    var harness = SchedulerHarness()
    let address = harness.entries[0].service.address
    harness.entries[0].hold = AddressAssignment(
      number: 5, node: NodeID(1), runID: run, releaseDelay: .zero, since: .zero, reason: .free)
    harness.entries[0].hold?.pin = AddressPin(at: LogIndex(9))
    harness.health[1] = ServiceHealth(.unable, "another host answers")
    harness.commit()
    func assignment(whileNode2Reports pin: HostPin) -> UInt64? {
      harness.editReport = { $1.pins[address] = [1: .unknown, 2: pin][$0] ?? .absent }
      harness.run(seconds: 20)
      return harness.entries[0].hold?.number
    }
    #expect(assignment(whileNode2Reports: .absent) == 5)
    #expect(assignment(whileNode2Reports: .present(.init(number: 3, isForced: true))) == 5)
    #expect(assignment(whileNode2Reports: .unknown) == 5)
    let renewed = assignment(whileNode2Reports: .absent)
    #expect(renewed != 5)
    #expect(assignment(whileNode2Reports: .absent) == renewed && harness.holder == 1)
  }

  @Test("a holder does not report absence while its request to pin is in flight")
  func inFlight() {
    var pin = LocalPinState()
    pin.committed = AddressPin(at: LogIndex(9))
    pin.observe(.absent)
    #expect(pin.reconcile(5, lease: .distantFuture, isRenewalDue: false, at: now) == .pin(5))
    pin.observe(.absent)
    #expect(pin.reported == .unknown)
    pin.finishRequest(failure: "late", at: now)
    #expect(pin.reported == .absent && !pin.mayExist)
  }

  @Test(
    "a forced pin's number, which may be another node's assignment, is not reported as released")
  func foreignNumber() {
    var state = LocalAddressState()
    state.observe(.present(.init(number: 5, isForced: true)))
    _ = state.pin.discard()
    #expect(state.reconcile(at: now, leaseDuration: .seconds(1)) == .release(5))
    state.observe(.absent)
    state.released(5)
    #expect(state.takeEnded().isEmpty)
    #expect(state.isIdle)
  }
}
