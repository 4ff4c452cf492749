import BinaryCodec
import ClientProtocol
import Determinism
import RaftTypes
import Testing

@testable import KeyValueStore

@Suite("Deletions of many keys")
struct RangeDeletionTests {
  /// Returns a store with `count` keys under `a/`, plus the keys `a` and `b` outside that prefix.
  private func filled(_ count: Int) -> Store {
    var store = Store()
    store.raise(to: .newest)
    store.put("a", "before")
    for i in 0..<count { store.put("a/\(10_000 + i)", "\(i)") }
    store.put("b", "behind")
    return store
  }

  private func load(_ snapshot: [UInt8], hash: UInt64) throws(SnapshotError) -> Store {
    var decoder = SnapshotDecoder()
    try decoder.consume(snapshot[...])
    return try decoder.finish(stateHash: hash)
  }

  private func delete(
    _ store: inout Store, _ prefix: String, wantsPrevious: Bool = false
  ) -> CommandResult {
    store.apply(.delete(Delete(range: .prefix(bytes(prefix)), wantsPrevious: wantsPrevious)))
  }

  private func count(_ store: Store, _ prefix: String, at revision: UInt64? = nil) throws -> UInt64
  {
    let query = RangeQuery(
      range: .prefix(bytes(prefix)), revision: revision.map { Revision($0) }, content: .countOnly)
    return try store.read(query).count
  }

  @Test("a range deletion takes one revision, returns the count and keeps history")
  func oneRevision() throws {
    var store = filled(1000)
    let before = store.revision
    let result = delete(&store, "a/", wantsPrevious: true)
    guard case .deleted(let deleted, let previous) = result.outcome else {
      Issue.record()
      return
    }
    #expect(deleted == 1000 && result.revision == before.next && store.revision == before.next)
    #expect(previous.map(\.value) == (0..<1000).map { bytes("\($0)") })
    #expect(store.contents.deletions.count == 1)
    #expect(try count(store, "") == 2 && count(store, "", at: before.number) == 1002)
    #expect(delete(&store, "a/").outcome == .deleted(count: 0, previous: []))
    #expect(store.revision == before.next)
  }

  @Test("no entry touches more keys than the limit, whatever steps it deletes them in")
  func boundedTransaction() throws {
    var store = filled(3000)
    let steps = (0..<30).map { block in
      Transaction.Step.delete(Delete(range: .prefix(bytes("a/1\(block / 10)\(block % 10)"))))
    }
    store.apply(.transaction(Transaction(compare: [], success: steps, failure: [])))
    #expect(try count(store, "a/") == 0)
    #expect(store.contents.tombstones.count <= Limits.tombstoneLimit)
    #expect(store.checkInvariants())
  }

  @Test("a recreated key restarts at version 1, and every generation stays readable")
  func generations() throws {
    var store = filled(300)
    for generation in 1...3 {
      _ = delete(&store, "a/")
      #expect(try store.get("a/10007") == nil)
      for i in 0..<200 { store.put("a/\(10_000 + i)", "life \(generation)") }
    }
    let now = try #require(try store.get("a/10007"))
    #expect(now.version == 1 && now.value == bytes("life 3"))
    #expect(try store.get("a/10007", at: 10)?.value == bytes("7"))
    let ends = store.contents.deletions.map(\.revision)
    #expect(
      try ends.map { try store.get("a/10007", at: $0 - 1)?.value } == [
        bytes("7"), bytes("life 1"), bytes("life 2"),
      ])
    #expect(try ends.allSatisfy { try store.get("a/10007", at: $0) == nil })
    #expect(try count(store, "a/", at: ends[0] - 1) == 300)
  }

  @Test("compaction frees deleted keys incrementally, also after a restore")
  func compacted() throws {
    var store = filled(5000)
    for i in 0..<100 { store.put("a/\(10_000 + i)", "again") }
    _ = delete(&store, "a/")
    store.put("b", "")
    store.apply(.compact(store.revision))
    var other = try store.restored()
    var entries = 0
    while store.nextDue != nil {
      let before = store.statistics.historyRecords
      store.idle(1)
      other.idle(1)
      #expect(before - store.statistics.historyRecords <= 202)
      #expect(store.stateHash == other.stateHash)
      entries += 1
      guard entries < 5000 else { break }
    }
    #expect(store.statistics.historyRecords == 0 && store.contents.deletions.itemCount == 0)
    #expect(store.snapshot == other.snapshot && store.checkInvariants())
  }

  @Test("compaction releases the memory of deleted records")
  func freed() throws {
    struct WeakRecord { weak var record: VersionRecord? }
    var store = filled(400)
    let weakRecords = store.contents.live.all.map { WeakRecord(record: $0) }
    _ = delete(&store, "a/")
    // Advance the revision, because the keys deleted at the compacted revision itself are retained.
    store.put("b", "")
    store.apply(.compact(store.revision))
    store.idle(1000)
    #expect(weakRecords.count { $0.record != nil } == 1)
  }

  @Test("previous values of more than 4 MiB are refused before anything is deleted")
  func previousTooLong() throws {
    var store = Store()
    store.raise(to: .newest)
    let value = String(repeating: "x", count: 20_000)
    for i in 0..<300 { store.put("a/\(i)", value) }
    let rejection = StoreRejection.responseTooLong(limit: UInt64(Limits.previousBytes))
    #expect(delete(&store, "a/", wantsPrevious: true).outcome == .refused(rejection))
    #expect(try count(store, "a/") == 300)
  }

  @Test("a snapshot whose deletion lacks its keys, or has others, is refused")
  func damagedSnapshot() throws {
    var store = filled(200)
    _ = delete(&store, "a/")
    let whole = store.snapshot
    let tagOffsets = whole.indices.filter { whole[$0] == SnapshotFormat.RecordTag.deletion }
    #expect(!tagOffsets.isEmpty)
    for offset in tagOffsets {
      for tag in [0, 1, 3, 5] as [UInt8] {
        var damaged = whole
        damaged[offset] = tag
        #expect(throws: SnapshotError.self) { try load(damaged, hash: store.stateHash) }
      }
    }
  }
}
