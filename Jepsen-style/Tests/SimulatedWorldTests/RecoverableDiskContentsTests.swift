import Determinism
import Faults
import RaftTypes
import SimulatedStorage
import Testing
import WriteAheadLog

@testable import SimulatedWorld

@Suite("Recoverable disk contents")
struct RecoverableDiskContentsTests {
  private let members = Membership(voters: [
    Member(
      id: NodeID(1), incarnation: DiskIncarnation(1), peerAddress: "a:1", clientAddress: "a:2")
  ])
  private let cluster = ClusterID(7, epoch: 1)

  private func position(_ index: UInt64) -> LogPosition {
    LogPosition(term: index == 1 ? .zero : Term(1), index: LogIndex(index))
  }

  // Returns a disk whose log has the genesis entry and nine more, each synced separately.
  private func disk() throws -> SimulatedDisk {
    let disk = SimulatedDisk(TornWriteOptions(), keepsPreviousSectors: true)
    let genesis = Entry(
      position: position(1), logTime: .zero, payload: .genesis(cluster, members))
    let options = LogOptions(segmentSize: 128 << 10, reserveSize: 0)
    try WriteAheadLog.format(
      disk,
      DiskIdentity(cluster: cluster, node: NodeID(1), incarnation: DiskIncarnation(1)),
      genesis: genesis, options)
    guard
      case .opened(let log, _) = try WriteAheadLog.open(
        disk, options, renewal: DiskIncarnation(2))
    else { throw FileSystemError.notFound(path: "") }
    for index in 2...10 as ClosedRange<UInt64> {
      try log.append([
        Entry(position: position(index), logTime: .zero, payload: .termStart(claim: []))
      ])
      _ = try log.sync()
    }
    return disk
  }

  @Test("an intact log yields all entries and the membership")
  func intact() throws {
    let contents = RecoverableDiskContents(try disk())
    #expect(contents.intactPositions == (1...10).map { position($0) })
    #expect(contents.hasMembership)
    #expect(!contents.canRecover(position(11)))
    #expect(!contents.canRecover(LogPosition(term: Term(9), index: LogIndex(3))))
  }

  @Test("only the record in a corrupted sector is missing")
  func corrupted() throws {
    let disk = try disk()
    let record = try #require(
      RecoverableDiskContents(disk).records.first { $0.positions.contains(position(5)) })
    let inode = try #require(disk.inode(record.path))
    var random = SeededRandom(seed: 3)
    // Flip enough bits to hit the record's short body.
    for _ in 0..<4000 { _ = inode.corrupt(record.head, .rot, from: 0, &random) }
    let contents = RecoverableDiskContents(disk)
    #expect(contents.isCorrupt(LogIndex(5)) && !contents.canRecover(position(5)))
    #expect(contents.canRecover(position(4)) && contents.canRecover(position(6)))
    #expect(contents.hasMembership)
  }

  @Test("a crashed node's disk can be inspected without reviving it")
  func crashedDisk() throws {
    let disk = try disk()
    disk.crash()
    #expect(RecoverableDiskContents(disk).intactPositions.count == 10)
    #expect(disk.isDown)
  }
}
