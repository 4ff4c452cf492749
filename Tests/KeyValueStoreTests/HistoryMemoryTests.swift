import ClientProtocol
import Determinism
import RaftTypes
import Testing

@testable import KeyValueStore

@Suite("Finding a compaction that frees memory")
struct HistoryMemoryTests {
  @Test("it frees what was requested, and at most one revision more", arguments: 0..<40 as Range)
  func frees(seed: UInt64) throws {
    var (store, random) = (Store(), SeededRandom(seed: seed))
    store.raise(to: .newest)
    store.tombstoneLimit = 3
    func draw(_ bound: Int) -> Int { Int(random.next() % UInt64(bound)) }
    for _ in 0..<300 {
      switch draw(12) {
      case 0: store.delete(.key(bytes("k\(draw(30))")))
      case 1: store.delete(.prefix(bytes("k\(draw(3))")))
      default: store.put("k\(draw(30))", String(repeating: "v", count: 1000 + draw(9000)))
      }
    }
    func freed(by revision: UInt64) -> Int {
      var copy = (try? store.restored()) ?? Store()
      copy.apply(.compact(Revision(revision)))
      copy.idle(50)
      return store.statistics.historyMemory - copy.statistics.historyMemory
    }
    let all = store.statistics.historyMemory
    let wanted = all / 10 * (1 + draw(8))
    let found = try #require(store.compaction(freeing: 1...wanted, through: store.revision))
    // The compacted revision keeps the keys that it deleted.
    #expect(freed(by: found.number) > wanted - 2000 && freed(by: found.number - 1) < wanted)
    #expect(store.compaction(freeing: wanted...all, through: Revision(found.number - 1)) == nil)
    #expect(store.compaction(freeing: wanted...all, through: found) == found)
    #expect(store.compaction(freeing: all + 1...all + 1, through: store.revision) == nil)
  }
}
