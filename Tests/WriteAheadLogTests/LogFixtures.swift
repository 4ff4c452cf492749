import BinaryCodec
import Determinism
import RaftTypes
import SimulatedStorage
import TestTraits

@testable import WriteAheadLog

/// Values and disk setups shared by the log tests.
enum LogFixtures {
  static let cluster = ClusterID(0xC1, epoch: 1)
  static let identity = DiskIdentity(
    cluster: cluster, node: NodeID(1), incarnation: DiskIncarnation(0xD1))
  /// The incarnation that the disk takes after losing its hard state.
  static let renewal = DiskIncarnation(0xD2)
  static let membership = Membership(voters: [
    Member(
      id: NodeID(1), incarnation: DiskIncarnation(0xD1), peerAddress: "a:1", clientAddress: "a:2")
  ])
  static let genesis = Entry(
    position: position(0, 1), logTime: .zero, payload: .genesis(cluster, membership))
  /// Options with eight-sector segments, so that six small batches fill a segment.
  static let options = LogOptions(segmentSize: 8 * 4096, reserveSize: 4096, spareLimit: 2)

  static func position(_ term: UInt64, _ index: UInt64) -> LogPosition {
    LogPosition(term: Term(term), index: LogIndex(index))
  }

  /// Returns an entry whose payload is derived from its position and `salt`.
  static func entry(_ term: UInt64, _ index: UInt64, size: Int = 20, salt: UInt64 = 0) -> Entry {
    var random = SeededRandom(seed: term &* 1_000_003 &+ index &+ salt)
    let bytes = (0..<size).map { _ in UInt8(truncatingIfNeeded: random.next()) }
    return Entry(
      position: position(term, index), logTime: LogTime(milliseconds: index),
      payload: .command(bytes[...]))
  }

  static func entries(_ term: UInt64, _ range: ClosedRange<UInt64>, size: Int = 20) -> [Entry] {
    range.map { entry(term, $0, size: size) }
  }

  static func snapshot(_ term: UInt64, _ index: UInt64) -> SnapshotDescriptor {
    SnapshotDescriptor(
      position: position(term, index), logTime: LogTime(milliseconds: index),
      membership: membership, cluster: cluster, stateHash: index &* 31)
  }

  static func emptyDisk() -> SimulatedDisk {
    let disk = SimulatedDisk(isStrict: true)
    disk.onWrite = { FuzzSeeds.record(firstRecord(in: $0), for: "record") }
    return disk
  }

  /// Empty unless the bytes contain the header of a log record.
  private static func firstRecord(in bytes: Bytes) -> [UInt8] {
    let start = Array(bytes.prefix(8192))
    for offset in stride(from: 0, to: start.count, by: 8) {
      guard let header = try? RecordHeader.decode(.head, in: start.dropFirst(offset)) else {
        continue
      }
      return Array(start[offset...].prefix(OnDiskFormat.recordHeaderSize + header.stored))
    }
    return []
  }

  static func formatted(_ options: LogOptions = options) throws -> SimulatedDisk {
    let disk = emptyDisk()
    try WriteAheadLog.format(disk, identity, genesis: genesis, options)
    return disk
  }

  /// A formatted disk and its log.
  static func log(
    _ options: LogOptions = options
  ) throws -> (SimulatedDisk, WriteAheadLog<SimulatedDisk>) {
    let disk = try formatted(options)
    return (disk, try open(disk, options).log)
  }

  /// Returns a log with entries 2...last in term 1, one per batch, and snapshots at the given
  /// indexes. Obsolete snapshots are deleted, but the log is not compacted.
  static func log(
    to last: UInt64, snapshotsAt: [UInt64], _ options: LogOptions = options
  ) throws -> (SimulatedDisk, WriteAheadLog<SimulatedDisk>) {
    let disk = try formatted()
    let log = try open(disk, options).log
    for index in 2...last {
      try log.append([entry(1, index)])
      try log.sync()
      if snapshotsAt.contains(index) { try log.adopt(try write(disk, snapshot(1, index))) }
    }
    try log.runCleanupJobs(disk)
    return (disk, log)
  }

  static func open(
    _ disk: SimulatedDisk, _ options: LogOptions = options, renewal: DiskIncarnation = renewal
  ) throws -> (log: WriteAheadLog<SimulatedDisk>, recovery: Recovery) {
    switch try WriteAheadLog.open(disk, options, renewal: renewal) {
    case .opened(let log, let recovery): return (log, recovery)
    case .unformatted: throw UnformattedDiskError()
    }
  }

  struct UnformattedDiskError: Error {}

  /// Runs recovery on a copy of `disk`, leaving the original unchanged.
  static func recover(_ disk: SimulatedDisk) throws -> Recovery { try open(disk.copy()).recovery }

  /// Returns the file and offset of the record body that contains each entry.
  static func bodyLocations(
    _ disk: SimulatedDisk
  ) throws -> SortedMap<LogIndex, (path: String, offset: Int)> {
    var locations: [(LogIndex, (path: String, offset: Int))] = []
    try LogInspection(disk).run { finding in
      guard case .record(let record, let entries) = finding else { return }
      let location = (path: record.path, offset: record.offset + OnDiskFormat.recordHeaderSize)
      for entry in entries { locations.append((entry.index, location)) }
    }
    return SortedMap(locations)
  }

  static func write(
    _ disk: SimulatedDisk, _ snapshot: SnapshotDescriptor, raw: [UInt8] = [1, 2, 3]
  ) throws -> SnapshotFile {
    var writer = try SnapshotWriter(disk, snapshot)
    try writer.append(raw[...])
    return try writer.finish()
  }
}

extension Recovery {
  /// The recovered entries, excluding corrupt slots.
  var entries: [Entry] {
    slots.compactMap { slot in
      guard case .entry(let entry) = slot else { return nil }
      return entry
    }
  }

  var faulty: [LogPosition] {
    slots.compactMap { slot in
      guard case .faulty(let position) = slot else { return nil }
      return position
    }
  }
}
