import RaftCore
import RaftTypes
import Replica
import Testing

@testable import WriteAheadLog

@Suite("Building the Raft state from recovered storage")
struct RecoveredRaftStateTests {
  private let identity = DiskIdentity(
    cluster: ClusterID(1, epoch: 1), node: NodeID(1), incarnation: DiskIncarnation(42))

  private func position(_ term: UInt64, _ index: UInt64) -> LogPosition {
    LogPosition(term: Term(term), index: LogIndex(index))
  }

  private func entry(_ index: UInt64) -> LogSlot {
    .entry(
      Entry(position: position(1, index), logTime: .zero, payload: .command([1, 2, 3][...])))
  }

  private func snapshot(_ index: UInt64) -> SnapshotFile {
    SnapshotFile(
      descriptor: SnapshotDescriptor(
        position: position(1, index), logTime: .zero,
        membership: FaultInjectingFileSystem.membership,
        cluster: identity.cluster, stateHash: 0),
      path: "snapshots/s", size: 1)
  }

  private func recovered(
    _ slots: [LogSlot], _ snapshot: SnapshotFile? = nil, state: RecoveredState? = nil,
    _ hardState: HardState = HardState(term: Term(3), vote: NodeID(2))
  ) -> RecoveredRaftState {
    RecoveredRaftState(
      Recovery(
        identity: identity, ballot: hardState, state: state ?? .intact(snapshot), damaged: [],
        slots: slots, notes: []))
  }

  @Test("without a snapshot the log's base is the origin")
  func noSnapshot() {
    let found = recovered((1...3).map(entry))
    #expect(found.base == .origin && found.slots.count == 3 && found.snapshot == nil)
    #expect(found.ballot == HardState(term: Term(3), vote: NodeID(2)))
    #expect(found.incarnation == identity.incarnation)
  }

  @Test("a log that begins after the snapshot is based on it")
  func logAfterSnapshot() {
    let found = recovered((6...8).map(entry), snapshot(5))
    #expect(found.base == position(1, 5) && found.slots == (6...8).map(entry))
  }

  @Test("of a tail below the snapshot the first slot becomes the base")
  func tail() {
    let found = recovered((3...8).map(entry), snapshot(5))
    #expect(found.base == position(1, 3) && found.slots == (4...8).map(entry))
  }

  @Test("the last corrupt slot covered by the snapshot becomes the base")
  func corruptTail() {
    let corrupt = LogSlot.faulty(position(1, 4))
    let found = recovered([entry(3), corrupt, entry(5), entry(6)], snapshot(5))
    #expect(found.base == position(1, 4) && found.slots == [entry(5), entry(6)])
  }

  @Test("a corrupt slot after the snapshot stays faulty")
  func corrupt() {
    let corrupt = LogSlot.faulty(position(1, 7))
    let found = recovered([entry(5), entry(6), corrupt, entry(8)], snapshot(5))
    #expect(found.base == position(1, 5) && found.slots == [entry(6), corrupt, entry(8)])
  }

  @Test("a lost snapshot keeps its descriptor and the log after it")
  func lost() {
    let descriptor = snapshot(5).descriptor
    let lost = UnrestorableSnapshot(position: position(1, 5), descriptor: descriptor)
    let found = recovered((6...8).map(entry), state: .lost(lost))
    #expect(!found.isStateValid && found.snapshot == descriptor)
    #expect(found.base == position(1, 5) && found.slots == (6...8).map(entry))
  }

  @Test("the last corrupt slot covered by a lost snapshot becomes the base")
  func lostTail() {
    let lost = UnrestorableSnapshot(position: position(1, 5), descriptor: nil)
    let corrupt = LogSlot.faulty(position(1, 4))
    let found = recovered([entry(3), corrupt, entry(5), entry(6)], state: .lost(lost))
    #expect(!found.isStateValid && found.snapshot == nil)
    #expect(found.base == position(1, 4) && found.slots == [entry(5), entry(6)])
  }
}
