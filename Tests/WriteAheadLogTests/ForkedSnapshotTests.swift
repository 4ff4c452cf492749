import RaftTypes
import SimulatedStorage
import Testing

@testable import WriteAheadLog

@Suite("Snapshots of a forked log")
struct ForkedSnapshotTests {
  @Test("the node starts from the state before the fork, condemned snapshots or not")
  func earlierState() throws {
    let (disk, _) = try LogFixtures.log(to: 9, snapshotsAt: [4, 8])
    try SnapshotReader.condemn(disk, from: LogIndex(8))
    try WriteAheadLog.setAsideSnapshots(disk, from: LogIndex(8))
    let log = try LogFixtures.open(disk).log
    try log.append([LogFixtures.entry(2, 8)])
    try log.sync()
    let recovery = try LogFixtures.recover(disk)
    #expect(recovery.snapshot?.descriptor.position == LogFixtures.position(1, 4))
    #expect(recovery.entries.last == LogFixtures.entry(2, 8))
    #expect(try disk.exists("snapshots/forked-8-1"))
  }

  @Test("without an earlier state, the node does not start")
  func noEarlierState() throws {
    let (disk, log) = try LogFixtures.log()
    try log.adopt(try LogFixtures.write(disk, LogFixtures.snapshot(1, 8)))
    try log.reset(to: LogFixtures.snapshot(1, 8))
    try WriteAheadLog.setAsideSnapshots(disk, from: LogIndex(6))
    let error = #expect(throws: LogError.self) { try LogFixtures.recover(disk) }
    #expect(error?.description.hasSuffix(CorruptionReport.rejoin) == true)
  }
}
