import PosixStorage
import RaftTypes
import TestTraits
import Testing
import WriteAheadLog

@Suite("The log on a real disk", .serialized, .realTime)
struct LogOnDiskTests {
  private let identity = DiskIdentity(
    cluster: ClusterID(1, epoch: 1), node: NodeID(1), incarnation: DiskIncarnation(1))
  private let options = LogOptions(segmentSize: 1 << 16, reserveSize: 1 << 16)

  private func entries(_ range: ClosedRange<UInt64>) -> [Entry] {
    range.map {
      Entry(
        position: LogPosition(term: Term(1), index: LogIndex($0)), logTime: .zero,
        payload: .command([UInt8](repeating: UInt8(truncatingIfNeeded: $0), count: 999)[...]))
    }
  }

  private func open(
    _ files: PosixFileSystem
  ) throws -> (WriteAheadLog<PosixFileSystem>, Recovery)? {
    guard
      case .opened(let log, let recovery) = try WriteAheadLog.open(
        files, options, renewal: DiskIncarnation(0xEE))
    else {
      return nil
    }
    return (log, recovery)
  }

  @Test("what was synced is there when the directory is opened again")
  func roundTrip() throws {
    try TemporaryDirectory.use { root in
      let files = PosixFileSystem(root: root)
      try WriteAheadLog.format(files, identity, genesis: nil, options)
      let (log, _) = try #require(try open(files))
      for first in stride(from: UInt64(1), through: 400, by: 10) {
        try log.append(entries(first...first + 9))
        try log.sync()
      }
      try log.saveBallot(HardState(term: Term(4), vote: NodeID(2)))
      let (_, recovery) = try #require(try open(files))
      #expect(recovery.slots == entries(1...400).map(LogSlot.entry))
      #expect(recovery.ballot == HardState(term: Term(4), vote: NodeID(2)))
      #expect(recovery.notes.isEmpty)
    }
  }

  @Test("a spare segment can be preallocated on another thread")
  func spare() async throws {
    let root = try TemporaryDirectory.make()
    defer { TemporaryDirectory.remove(root) }
    let files = PosixFileSystem(root: root)
    try WriteAheadLog.format(files, identity, genesis: nil, options)
    let (log, _) = try #require(try open(files))
    let job = try #require(log.orderSpare())
    let allocated = try await Task.detached {
      var allocated = 0
      try job.carryOut(on: files) { allocated += $0 }
      return allocated
    }.value
    #expect(allocated == options.segmentSize)
    log.ended(job, isDone: true)
    #expect(log.orderSpare() == nil)
    try log.append(entries(1...90))
    try log.sync()
    let (_, recovery) = try #require(try open(files))
    #expect(recovery.slots.count == 90)
  }

  @Test("a directory can be inspected through a read-only file system")
  func inspection() throws {
    try TemporaryDirectory.use { root in
      let files = PosixFileSystem(root: root)
      try WriteAheadLog.format(files, identity, genesis: nil, options)
      let (log, _) = try #require(try open(files))
      try log.append(entries(1...3))
      try log.sync()
      var problems = 0
      var found = 0
      try LogInspection(PosixFileSystem(root: root, access: .readOnly)).run { finding in
        found += 1
        if finding.isTrouble { problems += 1 }
      }
      #expect(found == 4 && problems == 0)
    }
  }
}
