import Determinism
import RaftTypes
import SimulatedStorage
import Testing

@testable import WriteAheadLog

@Suite("A segment is scanned through a window")
struct SegmentScannerTests {
  private static let options = LogOptions(segmentSize: 8 << 20, reserveSize: 4096, spareLimit: 1)

  /// A log whose last batch has several records and spans several reads.
  private static func disk() throws -> (SimulatedDisk, [Entry]) {
    let (disk, log) = try LogFixtures.log(options)
    let entries = LogFixtures.entries(1, 2...31, size: 100_000)
    for batch in [entries[..<1], entries[1..<8], entries[8...]] {
      try log.append(Array(batch))
      try log.sync()
    }
    return (disk, entries)
  }

  private static func scanner(_ disk: SimulatedDisk) throws -> SegmentScanner<SimulatedDisk> {
    let names = try disk.list(OnDiskFormat.logDirectory)
    let sequence = try #require(names.compactMap(OnDiskFormat.segmentSequence).max())
    return try SegmentScanner(disk, SegmentReader.header(disk, sequence, LogFixtures.identity))
  }

  @Test("a start reads the segment in small parts, and recovers every entry")
  func start() throws {
    let (disk, entries) = try Self.disk()
    let slots = try LogFixtures.open(disk, Self.options).recovery.slots
    #expect(slots.dropFirst().map(\.position) == entries.map(\.position))
    #expect(try LogFixtures.open(disk, Self.options).recovery.notes == [])
    #expect(disk.largestRead == Limits.segmentReadBytes)
  }

  // After a failed sync, the kernel may drop pages that never reached the disk.
  @Test("the last batch is what was verified, even if the file has changed since")
  func lastBatch() throws {
    let (disk, _) = try Self.disk()
    var scanner = try Self.scanner(disk)
    scanner.keepsLastBatch = true
    var headers: [RecordHeader] = []
    while let record = try scanner.next() { headers.append(record.header) }
    let start = try #require(headers.last).durable
    #expect(headers.count { $0.durable == start } > 1)
    let verified = disk.bytes(scanner.path)[start..<scanner.position]
    disk.flip(scanner.path, bit: (start + 5000) * 8)
    #expect(try scanner.tail() == .empty)
    #expect(try scanner.lastBatch().elementsEqual(verified))
  }

  @Test("a record whose first header is corrupt is found by a copy that is several reads away")
  func distantCopy() throws {
    let (disk, _) = try Self.disk()
    var (intact, records) = (try Self.scanner(disk), [ScannedRecord]())
    while let record = try intact.next() { records.append(record) }
    let large = try #require(records.first { $0.header.stored > 2 * Limits.segmentReadBytes })
    disk.flip(intact.path, bit: large.header.offset * 8)
    var (scanner, found) = (try Self.scanner(disk), [ScannedRecord]())
    while let record = try scanner.next() { found.append(record) }
    #expect(found.map(\.body) == records.map(\.body))
    #expect(found.filter { !$0.headIsValid }.map(\.header) == [large.header])
  }
}
