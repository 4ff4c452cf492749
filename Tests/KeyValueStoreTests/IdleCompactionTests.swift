import ClientProtocol
import RaftTypes
import Testing

@testable import KeyValueStore

@Suite("Compaction of an idle store")
struct IdleCompactionTests {
  @Test("an entry that only moves time frees thousands of old versions, until none is left")
  func frees() {
    var store = Store()
    store.raise(to: .newest)
    for number in 0..<6000 { store.put("key", "\(number)") }
    store.apply(.compact(store.revision))
    var entries = 0
    while store.nextDue != nil, entries < 10 {
      store.apply(.timePasses)
      entries += 1
    }
    #expect(entries > 0 && store.nextDue == nil)
    #expect(store.contents.historyCount == 0)
    #expect(store.checkInvariants())
  }
}
