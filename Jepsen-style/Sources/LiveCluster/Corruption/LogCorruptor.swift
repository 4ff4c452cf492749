internal import Determinism
internal import Faults
internal import Glibc
internal import PosixStorage
internal import RaftTypes
internal import WriteAheadLog

/// Flips single bits in the log records and snapshots of a stopped node.
///
/// Records are located with the write-ahead log's own reader. A record is corrupted only if the
/// caller allows that for every entry in it, so that the caller can keep each entry intact on one
/// node.
struct LogCorruptor {
  private let data: String
  private let files: PosixFileSystem
  private var random: SeededRandom

  init(_ data: String, _ random: SeededRandom) {
    self.data = data
    self.random = random
    files = PosixFileSystem(root: data, access: .readOnly)
  }

  /// Flips one bit in the body of each record whose entries all satisfy `mayCorrupt`. Returns the
  /// total size of those bodies.
  mutating func corruptRecords(_ mayCorrupt: (LogIndex) -> Bool) throws(HarnessError) -> Int {
    var bytes = 0
    for record in try records() where !record.isFill && record.stored > 0 {
      guard
        (record.first.index.number...record.last.index.number).allSatisfy({
          mayCorrupt(LogIndex($0))
        })
      else { continue }
      // Skip the 64-byte record header, so that only the record's body is corrupted.
      let body = record.offset + 64
      try flip(record.path, body + Int(random.below(UInt64(record.stored))))
      bytes += record.stored
    }
    return bytes
  }

  /// Divides the snapshot file into ranges of `slice` bytes, and flips one bit in each range whose
  /// number satisfies `mayCorrupt`. Returns the total size of the corrupted ranges.
  mutating func corrupt(
    _ snapshot: SnapshotFile, slice: Int, _ mayCorrupt: (Int) -> Bool
  ) throws(HarnessError) -> Int {
    var bytes = 0
    for (number, start) in stride(from: 0, to: snapshot.size, by: slice).enumerated()
    where mayCorrupt(number) {
      let length = min(slice, snapshot.size - start)
      try flip(snapshot.path, start + Int(random.below(UInt64(length))))
      bytes += length
    }
    return bytes
  }

  /// Returns the log's index range and the newest intact snapshot.
  func contents() throws(HarnessError) -> CorruptionPlan.DiskContents {
    var contents = CorruptionPlan.DiskContents()
    try inspect { finding in
      switch finding {
      case .snapshot(let file): contents.snapshot = file
      case .record(let record, _) where !record.isFill:
        let indexes = record.first.index.number...record.last.index.number
        contents.first = min(contents.first ?? .max, indexes.lowerBound)
        contents.last = max(contents.last, indexes.upperBound)
      default: break
      }
    }
    return contents
  }

  /// Describes the corruption that has not been repaired yet. A corrupt log record counts as
  /// repaired once a repair record or an intact snapshot covers its entries. A corrupt snapshot
  /// counts as repaired once a newer intact snapshot exists.
  func unrepaired() throws(HarnessError) -> [String] {
    var corrupted: [RecordDescription] = []
    var filled: Set<UInt64> = []
    var reports: [CorruptionReport] = []
    var covered: UInt64 = 0
    try inspect { finding in
      switch finding {
      case .faulty(let record): corrupted.append(record)
      case .record(let record, let entries) where record.isFill:
        filled.formUnion(entries.map(\.position.index.number))
      case .snapshot(let file): covered = max(covered, file.descriptor.position.index.number)
      case .damage(let report): reports.append(report)
      default: break
      }
    }
    let remaining = corrupted.filter { record in
      (record.first.index.number...record.last.index.number).contains {
        $0 > covered && !filled.contains($0)
      }
    }
    reports.removeAll { Self.snapshotIndex($0.path).map { $0 <= covered } ?? false }
    return remaining.map { "\($0.path): \($0.first)" } + reports.map { "\($0.path): \($0.finding)" }
  }

  /// Parses the index from `snapshots/snapshot-<index>-<term>`.
  private static func snapshotIndex(_ path: String) -> UInt64? {
    let parts = path.split(separator: "-")
    return parts.count == 3 && parts[0] == "snapshots/snapshot" ? UInt64(parts[1]) : nil
  }

  private func records() throws(HarnessError) -> [RecordDescription] {
    var records: [RecordDescription] = []
    try inspect { finding in
      if case .record(let record, _) = finding { records.append(record) }
    }
    return records
  }

  private func inspect(_ visit: (LogInspectionResult) -> Void) throws(HarnessError) {
    do {
      try LogInspection(files).run(visit)
    } catch {
      throw HarnessError("\(data) cannot be read: \(error)")
    }
  }

  private mutating func flip(_ path: String, _ offset: Int) throws(HarnessError) {
    let descriptor = open(data + "/" + path, O_RDWR | O_CLOEXEC)
    guard descriptor >= 0 else { throw TextFile.failure("open", path) }
    defer { close(descriptor) }
    var byte: UInt8 = 0
    guard pread(descriptor, &byte, 1, off_t(offset)) == 1 else {
      throw TextFile.failure("read", path)
    }
    byte ^= 1 << UInt8(random.below(8))
    guard pwrite(descriptor, &byte, 1, off_t(offset)) == 1 else {
      throw TextFile.failure("write", path)
    }
  }
}
