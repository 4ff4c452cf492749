import Determinism
import Testing

@testable import AddressOwnership

@Suite("A node's claim on one address")
struct LocalAddressStateTests {
  @Test("an assignment that loses its guard ends with its lease", arguments: [true, false])
  func orphan(isGivenUp: Bool) {
    let (start, lease) = (Instant(nanoseconds: 1), TimeSpan.seconds(2))
    var state = LocalAddressState()
    state.setAssignment(to: 7)
    state.extendLease(7, until: start + lease)
    #expect(state.reconcile(at: start, leaseDuration: lease) == .claim(7, until: start + lease))
    if isGivenUp { state.setAssignment(to: nil) }
    state.guardGone(expiryMargin: .zero)
    #expect(state.reconcile(at: start, leaseDuration: lease) == nil)
    #expect(state.ended.isEmpty && state.nextDeadline(after: start) == start + lease)
    #expect(state.reconcile(at: start + lease, leaseDuration: lease) == nil)
    #expect(state.ended == [7])
  }
}
