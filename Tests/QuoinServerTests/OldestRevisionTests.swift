import BinaryCodec
import ClientProtocol
import KeyValueStore
import RaftTypes
import Testing

@testable import QuoinServer

@Suite("The oldest revision that a node reports")
struct OldestRevisionTests {
  @Test("skips a revision that level 1 compacted, because no watch can start there")
  func compactedAtLevel1() {
    var store = Store()
    func apply(_ payload: Payload) {
      let position = LogPosition(term: Term(1), index: store.appliedIndex.next)
      _ = store.apply(Entry(position: position, logTime: .zero, payload: payload))
    }
    let put = Payload.command(Command(.put(Put(key: [1], value: [2]))).encoded()[...])
    apply(put)
    let compacted = store.revision
    apply(.command(Command(.compact(compacted)).encoded()[...]))
    apply(.level(.oldestLive))
    #expect(store.reportedOldestRevision == compacted)
    apply(put)
    #expect(store.reportedOldestRevision == compacted.next)
  }
}
