import Testing

@testable import LiveCluster

@Suite("What the address observer concludes")
struct HolderHistoryTests {
  /// Sweep N is sent at time 10 N.
  private func history(_ answers: (host: Int, sweep: UInt64)...) -> HolderHistory {
    var history = HolderHistory()
    for (host, sweep) in answers { history.answered(by: host, sweep: sweep, sent: sweep * 10) }
    return history
  }

  @Test("a failover is a silence, and no overlap")
  func failover() {
    let found = history((1, 1), (1, 2), (2, 6), (2, 7))
    #expect(found.rivals.isEmpty && found.arrival == 60)
    #expect(found.silence(since: 0) == 40 && found.silence(since: 60) == 0)
    #expect(found.holder(at: 9) == 2 && found.holder(at: 10) == nil)
  }

  @Test("two answers to one ping are two holders, even if one comes late")
  func overlap() {
    #expect(history((1, 1), (2, 1)).rivals == [1, 2])
    #expect(history((1, 1), (1, 2), (1, 3), (2, 2)).rivals == [1, 2])
    #expect(history((1, 1), (2, 3), (1, 2)).rivals.isEmpty)
  }
}
