import ClientProtocol
import Determinism
import NetworkTypes
import RaftTypes
import Testing

@testable import AddressOwnership

@Suite("What a holder reports")
struct ServiceAddressHolderTests {
  private var holder = ServiceAddressHolder(node: NodeID(1), runID: 1, SchedulerHarness.times)
  private var entry = SchedulerHarness().entries[0]
  private let now = Instant(nanoseconds: 1)

  init() {
    entry.hold = AddressAssignment(
      number: 7, node: NodeID(1), runID: 1, releaseDelay: .zero, since: .zero, reason: .free)
    holder.update([entry], at: now)
    send(.health(ServiceHealth(.healthy)))
    _ = report()
    _ = holder.reconcile(at: now)
  }

  private mutating func send(_ event: ServiceAddressEvent) {
    holder.handle(event, to: entry.service.address, at: now)
  }

  private mutating func report() -> ServiceHealth? {
    holder.reportSoon(at: now)
    defer { holder.handleResponse([7], at: now) }
    return holder.takeDueReport(applied: .zero, at: now)?
      .health.values.first
  }

  @Test("it serves only while it holds the address and is healthy")
  mutating func serving() {
    #expect(report()?.state == .unknown)
    #expect(!holder.isServing(entry.service.address))
    send(.claimed(7))
    #expect(report()?.state == .healthy)
    #expect(holder.isServing(entry.service.address))
    send(.health(ServiceHealth(.unknown, String(repeating: "é", count: 1000))))
    #expect(report()?.remark.utf8.count == 700)
    #expect(!holder.isServing(entry.service.address))
    send(.refused(7))
    #expect(report()?.state == .failing)
  }

  @Test("a new leader's first renewals do not prove that a unit has no successor")
  mutating func handoverUnderNewLeader() {
    entry.service.options.unit = SchedulerHarness.unit
    var handover = holder.beginHandover(at: now)
    handover.update([entry])
    let times = SchedulerHarness.times
    for time in [now, now + times.reportTimeout, now + times.sublease] {
      handover.handleResponse([7], leaderSince: now, at: time)
      #expect(!handover.isFinished(at: time))
    }
    let end = now + times.sublease + times.reportTimeout
    handover.handleResponse([7], leaderSince: now, at: end)
    #expect(handover.isFinished(at: end))
  }

  @Test("it gives up an assignment that predates the address's unit")
  mutating func gainsUnit() {
    send(.claimed(7))
    entry.service.options.unit = SchedulerHarness.unit
    holder.update([entry], at: now)
    #expect(holder.reconcile(at: now).map(\.action) == [.release(7)])
    send(.released(7))
    holder.update([entry], at: now)
    _ = report()
    #expect(holder.reconcile(at: now).isEmpty)
  }
}
