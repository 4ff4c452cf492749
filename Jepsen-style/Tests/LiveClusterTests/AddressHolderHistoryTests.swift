import Testing

@testable import LiveCluster

@Suite("Address holder history")
struct AddressHolderHistoryTests {
  /// Sweep N is sent at time 10 N.
  private func history(_ responses: (host: Int, sweep: UInt64)...) -> AddressHolderHistory {
    var history = AddressHolderHistory()
    for (host, sweep) in responses { history.recordReply(by: host, sweep: sweep, sent: sweep * 10) }
    return history
  }

  @Test("a failover shows as a gap in replies, not as an overlap")
  func failover() {
    let found = history((1, 1), (1, 2), (2, 6), (2, 7))
    #expect(found.conflictingHosts.isEmpty && found.heldSince == 60)
    #expect(found.downtime(since: 0) == 40 && found.downtime(since: 60) == 0)
    #expect(found.holder(at: 9) == 2 && found.holder(at: 10) == nil)
  }

  @Test("two answers to one ping are two holders, even if one comes late")
  func overlap() {
    #expect(history((1, 1), (2, 1)).conflictingHosts == [1, 2])
    #expect(history((1, 1), (1, 2), (1, 3), (2, 2)).conflictingHosts == [1, 2])
    #expect(history((1, 1), (2, 3), (1, 2)).conflictingHosts.isEmpty)
  }
}
