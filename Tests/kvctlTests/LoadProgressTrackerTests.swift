import BinaryCodec
import ClientProtocol
import Determinism
import RaftTypes
import Testing

@testable import DataTransfer
@testable import kvctl

@Suite("kvctl load: what is acknowledged")
struct LoadProgressTrackerTests {
  private func record(_ number: Int, key: String) -> LoadRecord {
    LoadRecord(
      number: number, key: Array(key.utf8)[...], value: [],
      end: InputPosition(records: number + 1, bytes: UInt64(10 * (number + 1)), checksum: 0))
  }

  @Test("the prefix ends before the first gap, in whatever order acknowledgements come")
  func prefix() {
    var random = SeededRandom(seed: 9)
    for _ in 0..<100 {
      var tracker = LoadProgressTracker()
      var waiting = (0..<20).map { record($0, key: "\($0)") }
      for record in waiting { tracker.start(record) }
      var done: Set<Int> = []
      while !waiting.isEmpty {
        let next = waiting.remove(at: Int(random.below(UInt64(waiting.count))))
        tracker.acknowledge(next)
        done.insert(next.number)
        #expect(tracker.prefix.records == (0...20).first { !done.contains($0) })
      }
    }
  }

  @Test("records of one key are not in flight together")
  func sameKey() {
    var tracker = LoadProgressTracker()
    tracker.start(record(0, key: "k"))
    #expect(!tracker.mayStart(record(1, key: "k")))
    #expect(tracker.mayStart(record(1, key: "l")))
    tracker.acknowledge(record(0, key: "k"))
    #expect(tracker.mayStart(record(1, key: "k")))
  }

  @Test("the state file reads back as it was written, and nothing else is taken for one")
  func stateFile() throws {
    let file = try TemporaryFile()
    let state = LoadCheckpoint(
      cluster: ClusterID(0xabcdef, epoch: 2),
      prefix: InputPosition(records: 7, bytes: 1 << 40, checksum: 0xdead_beef))
    try state.write(file.path)
    #expect(try LoadCheckpoint.read(file.path) == state)
    #expect(try LoadCheckpoint.read(file.path + ".none") == nil)
    // A name that is too long cannot be opened even by root.
    #expect(throws: CommandFailure.self) {
      try LoadCheckpoint.read(file.path + String(repeating: "x", count: 300))
    }
    #expect(LoadCheckpoint.parse(Array(#"{"records":1}"#.utf8)[...]) == nil)
    #expect(LoadCheckpoint.parse(Array(#"{"cluster":"1.1","records":-1}"#.utf8)[...]) == nil)
  }
}
