import BinaryCodec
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

  @Test("an append that finds no spare does not write a segment of zeros")
  func noSpare() throws {
    func bytesWritten() throws -> Int {
      let text = try PosixFileSystem(root: "/proc/thread-self", access: .readOnly).open("io")
      let lines = String(decoding: try text.read(4096, at: 0), as: UTF8.self).split(separator: "\n")
      return try #require(lines.first { $0.hasPrefix("wchar") }.flatMap { Int($0.dropFirst(7)) })
    }
    try TemporaryDirectory.use { root in
      let files = PosixFileSystem(root: root)
      let options = LogOptions(segmentSize: 1 << 20, reserveSize: 0)
      let identity = DiskIdentity(
        cluster: ClusterID(1, epoch: 1), node: NodeID(1), incarnation: DiskIncarnation(1))
      try WriteAheadLog.format(files, identity, genesis: nil, options)
      guard
        case .opened(let log, _) = try WriteAheadLog.open(
          files, options, renewal: DiskIncarnation(2))
      else { throw LogError.alreadyFormatted(found: []) }
      let entry = Entry(
        position: LogPosition(term: Term(1), index: LogIndex(1)), logTime: .zero,
        payload: .command([UInt8](repeating: 7, count: 2 << 20)[...]))
      let before = try bytesWritten()
      try log.append([entry])
      #expect(try bytesWritten() - before < 64 << 10)
      try log.sync()
      #expect(try LogContents(files).slots == [.entry(entry)])
    }
  }
}
