import BinaryCodec
import ClientProtocol
import RaftTypes
import Testing

@testable import KeyValueStore

@Suite("Revision timestamps")
struct RevisionTimestampTests {
  private var store = Store()
  private var index: UInt64 = 0

  private mutating func apply(_ payload: Payload, at milliseconds: UInt64) {
    index += 1
    _ = store.apply(
      Entry(
        position: LogPosition(term: Term(1), index: LogIndex(index)),
        logTime: LogTime(milliseconds: milliseconds), payload: payload))
  }

  private mutating func put(at milliseconds: UInt64) {
    let put = Command(.put(Put(key: [1], value: [2])))
    apply(.command(put.encoded()[...]), at: milliseconds)
  }

  private func revision(at milliseconds: UInt64) -> UInt64? {
    store.moment(at: LogTime(milliseconds: milliseconds))?.revision.number
  }

  private func second(of revision: UInt64) -> UInt64? {
    store.moment(of: Revision(revision)).map { $0.time.milliseconds / 1000 }
  }

  /// Writes revisions 2 and 3 in second 101, revision 4 in second 105, and revision 5 an hour
  /// later.
  private mutating func write() {
    apply(.level(.newest), at: 100_000)
    for time in [101_100, 101_900, 105_000, 3_700_000] as [UInt64] { put(at: time) }
  }

  @Test("a time finds the last revision that was written until then")
  mutating func times() {
    write()
    #expect(revision(at: 99_000) == nil)
    #expect(revision(at: 100_500) == 1)
    #expect(revision(at: 101_000) == 3)
    #expect(revision(at: 104_999) == 3)
    #expect(revision(at: 105_000) == 4)
    #expect(revision(at: 2_000_000) == 4)
    #expect(revision(at: 9_000_000) == 5)
  }

  @Test("a revision maps to its second, unless it predates timestamp tracking")
  mutating func revisions() {
    write()
    #expect([1, 2, 3, 4, 5, 6].map(second) == [nil, 101, 101, 105, 3700, nil])
  }

  @Test("timestamps of compacted revisions are dropped")
  mutating func compaction() {
    write()
    apply(.command(Command(.compact(Revision(4))).encoded()[...]), at: 3_701_000)
    for second in 3702...3706 as ClosedRange<UInt64> { put(at: second * 1000) }
    #expect(revision(at: 101_500) == nil)
    #expect(revision(at: 105_000) == 4)
    #expect(store.view().timestamps.itemCount < 8)
  }

  @Test("timestamps survive a snapshot")
  mutating func snapshot() throws {
    write()
    let restored = try store.restored()
    #expect(restored.stateHash == store.stateHash)
    #expect(restored.moment(at: LogTime(milliseconds: 104_000))?.revision == Revision(3))
  }
}
