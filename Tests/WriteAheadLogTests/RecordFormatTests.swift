import BinaryCodec
import Determinism
import EntryFormat
import RaftTypes
import SimulatedStorage
import Testing

@testable import WriteAheadLog

@Suite("Record format")
struct RecordFormatTests {
  private func header(
    stored: Int = 29, raw: Int = 29, count: Int = 1, encoding: RecordHeader.BodyCompression = .raw
  ) -> RecordHeader {
    RecordHeader(
      kind: .append, encoding: encoding, sequence: 3, term: Term(2), first: LogIndex(5),
      count: count, offset: 4224, durable: 4224, stored: stored, raw: raw, previous: 77,
      checksum: 99)
  }

  private func encoded(_ header: RecordHeader, for placement: RecordHeader.MagicNumber) -> [UInt8] {
    var bytes = [UInt8](repeating: 0xff, count: OnDiskFormat.recordHeaderSize)
    bytes.withUnsafeMutableBytes { header.write(for: placement, over: $0) }
    return bytes
  }

  @Test("a header is 64 bytes and decodes only in the placement it was written for")
  func placements() throws {
    let value = header()
    for (placement, other) in [
      (RecordHeader.MagicNumber.head, RecordHeader.MagicNumber.copy), (.copy, .head),
    ] {
      let bytes = encoded(value, for: placement)
      #expect(try RecordHeader.decode(placement, in: bytes[...]) == value)
      #expect(try RecordHeader.decode(other, in: bytes[...]) == nil)
    }
  }

  @Test("head and copy never share a sector, and records never overlap")
  func layout() {
    var random = SeededRandom(seed: 8)
    for _ in 0..<5000 {
      let head = 4096 * (1 + Int(random.below(50))) + (random.chance(1, in: 2) ? 64 : 128)
      let stored = 1 + Int(random.below(20_000))
      let copy = OnDiskFormat.copyOffset(head: head, stored: stored)
      #expect((head + 63) / 4096 < copy / 4096)
      #expect(copy >= head + 64 + stored && copy - (head + 64 + stored) < 4096)
      #expect(OnDiskFormat.nextRecord(head: head, stored: stored) == copy + 64)
    }
  }

  @Test("pitfall 53: a header with invalid sizes is rejected despite a valid checksum")
  func bounds() {
    let bad = [
      header(raw: Limits.maxRawRecordBytes + 1), header(count: 2), header(count: 0),
      header(stored: 30, raw: 29, encoding: .lz4), header(stored: 0, raw: 40, encoding: .lz4),
      header(stored: 30, raw: 40),
    ]
    for value in bad {
      #expect(throws: BinaryDecodingError.self) {
        try RecordHeader.decode(.head, in: encoded(value, for: .head)[...])
      }
    }
  }

  @Test("pitfall 53: batches of 8 KiB and more are compressed, unless that makes nothing smaller")
  func compression() throws {
    for (size, random, compressed) in [
      (8000, false, false), (8192, false, true), (9000, true, false), (500_000, false, true),
    ] {
      let (disk, log) = try LogFixtures.log()
      let entry =
        random
        ? LogFixtures.entry(1, 2, size: size)
        : Entry(
          position: LogFixtures.position(1, 2), logTime: .zero,
          payload: .command([UInt8](repeating: 7, count: size)[...]))
      try log.append([entry])
      try log.sync()
      var found: [RecordDescription] = []
      try LogInspection(disk).run { finding in
        if case .record(let record, _) = finding { found.append(record) }
      }
      #expect(found.last?.isCompressed == compressed, "\(size)")
      #expect(found.last?.raw == size + EntryFormat.headerSize)
      #expect(try LogFixtures.recover(disk).entries.last == entry)
    }
  }

  @Test("pitfall 53: the checksum covers the header fields and the stored bytes")
  func coverage() throws {
    let body = [UInt8](repeating: 1, count: 40)
    let value = header(stored: 40, raw: 40)
    let sum = body.withUnsafeBytes { value.checksum(over: $0) }
    for i in body.indices {
      var other = body
      other[i] ^= 1
      #expect(other.withUnsafeBytes { value.checksum(over: $0) } != sum)
    }
    let renamed = RecordHeader(
      kind: .append, encoding: .raw, sequence: 3, term: Term(3), first: LogIndex(5), count: 1,
      offset: 4224, durable: 4224, stored: 40, raw: 40, previous: 77)
    #expect(body.withUnsafeBytes { renamed.checksum(over: $0) } != sum)
  }

  @Test("pitfall 53: a body that is no LZ4, or of another length, is refused and never trusted")
  func compressedNoise() {
    var random = SeededRandom(seed: 53)
    for _ in 0..<3000 {
      let stored = (0..<1 + Int(random.below(200))).map { _ in
        UInt8(truncatingIfNeeded: random.next())
      }
      let value = header(
        stored: stored.count, raw: stored.count + 29 + Int(random.below(100_000)), encoding: .lz4)
      #expect(throws: BinaryDecodingError.self) { try RecordBody.decode(stored[...], as: value) }
    }
  }

  @Test("a record of a newer version is refused by its version")
  func version() throws {
    let (disk, log) = try LogFixtures.log()
    try log.append([LogFixtures.entry(1, 2)])
    try log.sync()
    var bytes = disk.bytes("wal/1.log")
    let head = OnDiskFormat.firstRecord
    bytes[head + 4] = 3
    var writer = ByteWriter()
    writer.write(Checksum.crc32c(bytes[head..<head + 60]))
    bytes.replaceSubrange(head + 60..<head + 64, with: writer.bytes)
    disk.setBytes("wal/1.log", bytes)
    #expect(
      throws: LogError.unsupportedVersion(path: "wal/1.log", found: 3, supported: 2)
    ) { _ = try LogFixtures.open(disk) }
  }

  @Test("random bytes in place of any part of a log never trap and never invent an entry")
  func fuzz() throws {
    let (disk, slots) = try LogCorruptionTests.sample()
    let positions = slots.map(\.position)
    var random = SeededRandom(seed: 404)
    for round in 0..<1500 {
      let damaged = disk.copy()
      let path = LogCorruptionTests.segments[Int(random.below(3))]
      var bytes = damaged.bytes(path)
      let start = Int(random.below(UInt64(bytes.count)))
      let end = min(bytes.count, start + Int(random.below(round % 3 == 0 ? 9000 : 90)))
      for i in start..<end { bytes[i] = UInt8(truncatingIfNeeded: random.next()) }
      damaged.setBytes(path, bytes)
      guard let recovery = try? LogFixtures.open(damaged).recovery else { continue }
      #expect(positions.starts(with: recovery.slots.map(\.position)))
      for (found, expected) in zip(recovery.slots, slots) where found != expected {
        #expect(found == .faulty(expected.position))
      }
    }
  }
}
