import ClientProtocol
import Determinism
import RaftTypes
import Testing

@testable import KeyValueStore
@testable import Replica

@Suite("When a snapshot is due")
struct SnapshotSchedulerTests {
  private static let limits = ReplicaTestCluster.settings(1) {
    $0.limits.minSnapshotBytes = 100
    $0.limits.maxSnapshotBytes = 1000
    $0.limits.minSnapshotEntries = 10
    $0.limits.snapshotStateDivisor = 4
    $0.limits.minSnapshotDiskBytes = 5000
  }.limits

  private func state(bytes: Int = 0, history: Int = 0, records: Int = 0) -> StoreStatistics {
    StoreStatistics(
      keys: records / 2, keyValueBytes: bytes, historyRecords: records - records / 2,
      historyBytes: history, sessions: 0, revision: Revision(0), oldestRevision: Revision(0))
  }

  private func isDue(_ state: StoreStatistics, entries: [Int], diskBytes: UInt64 = 0) -> Bool {
    var scheduler = SnapshotScheduler()
    for size in entries { scheduler.recordCommand(size, at: .init(nanoseconds: 0)) }
    return scheduler.isDue(state, diskBytes: diskBytes, Self.limits)
  }

  @Test(
    "when the applied bytes reach the state's size, or a fraction of a large state",
    arguments: [
      (0, 0, 100), (70, 29, 100), (70, 31, 101), (600, 300, 900), (3000, 900, 1000),
      (9000, 9000, 4500),
    ])
  func bytes(live: Int, history: Int, threshold: Int) {
    let state = state(bytes: live, history: history)
    #expect(!isDue(state, entries: [threshold - 1]))
    #expect(isDue(state, entries: [threshold]))
  }

  @Test("once there were as many entries as records", arguments: [(0, 10), (9, 10), (31, 31)])
  func entries(records: Int, threshold: Int) {
    let state = state(records: records)
    #expect(!isDue(state, entries: Array(repeating: 1, count: threshold - 1)))
    #expect(isDue(state, entries: Array(repeating: 1, count: threshold)))
  }

  @Test("once the log's segments have grown by so much since the last mark")
  func disk() {
    #expect(!isDue(state(), entries: [1], diskBytes: 4999))
    #expect(isDue(state(), entries: [1], diskBytes: 5000))
    var scheduler = SnapshotScheduler()
    scheduler.reached(StateChecksum(index: LogIndex(1), hash: 0), diskBytes: 3000)
    #expect(!scheduler.isDue(state(), diskBytes: 7999, Self.limits))
    #expect(scheduler.isDue(state(), diskBytes: 8000, Self.limits))
  }

  @Test("log growth is measured from the size after compaction")
  func reclaimedDiskSpace() {
    var scheduler = SnapshotScheduler()
    scheduler.reached(StateChecksum(index: LogIndex(1), hash: 0), diskBytes: 9000)
    scheduler.update(diskBytes: 8000)
    scheduler.update(diskBytes: 1000)
    scheduler.update(diskBytes: 4000)
    #expect(!scheduler.isDue(state(), diskBytes: 5999, Self.limits))
    #expect(scheduler.isDue(state(), diskBytes: 6000, Self.limits))
  }

  @Test("the log growth threshold scales with a large state")
  func diskOfALargeState() {
    let state = state(bytes: 30_000)
    #expect(!isDue(state, entries: [1], diskBytes: 7499))
    #expect(isDue(state, entries: [1], diskBytes: 7500))
  }
}
