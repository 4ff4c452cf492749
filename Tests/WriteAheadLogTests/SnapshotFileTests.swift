import BinaryCodec
import Determinism
import RaftTypes
import SimulatedStorage
import Testing

@testable import WriteAheadLog

@Suite("Snapshot files")
struct SnapshotFileTests {
  static let descriptor = LogFixtures.snapshot(2, 9)

  /// Returns `count` deterministic bytes of snapshot data.
  static func raw(_ count: Int, compressible: Bool = true) -> [UInt8] {
    var random = SeededRandom(seed: UInt64(count))
    return (0..<count).map { i in
      compressible ? UInt8(truncatingIfNeeded: i / 1000) : UInt8(truncatingIfNeeded: random.next())
    }
  }

  static func readAll(_ disk: SimulatedDisk, _ path: String) throws -> [UInt8] {
    var reader = try SnapshotReader(disk, path: path)
    var raw: [UInt8] = []
    while let chunk = try reader.next() { raw += chunk }
    return raw
  }

  @Test("what was written is read back, whatever its size", arguments: [0, 1, 262_144, 700_001])
  func roundTrip(size: Int) throws {
    for compressible in [true, false] {
      let disk = try LogFixtures.formatted()
      let raw = Self.raw(size, compressible: compressible)
      let file = try LogFixtures.write(disk, Self.descriptor, raw: raw)
      #expect(file.size == disk.bytes(file.path).count)
      #expect(try Self.readAll(disk, file.path) == raw)
      let reader = try SnapshotReader(disk, snapshot: Self.descriptor.position)
      #expect(reader.path == file.path && reader.descriptor == Self.descriptor)
      try reader.verify()
    }
  }

  @Test("equal states give equal files, however their bytes were handed in")
  func deterministic() throws {
    let disk = try LogFixtures.formatted()
    let raw = Self.raw(600_000)
    let intact = disk.bytes(try LogFixtures.write(disk, Self.descriptor, raw: raw).path)
    var writer = try SnapshotWriter(disk, Self.descriptor)
    var random = SeededRandom(seed: 5)
    var rest = raw[...]
    while !rest.isEmpty {
      let run = rest.prefix(1 + Int(random.below(50_000)))
      try writer.append(run)
      rest = rest.dropFirst(run.count)
    }
    #expect(disk.bytes(try writer.finish().path) == intact)
  }

  @Test("any mix of compressible and incompressible chunks reads back")
  func mixedChunks() throws {
    let noise = Self.raw(Limits.snapshotChunk, compressible: false)
    let text = Self.raw(Limits.snapshotChunk)
    var raw: [UInt8] = []
    for run in 0..<7 { raw += (0..<run).flatMap { _ in noise } + text }
    let disk = try LogFixtures.formatted()
    let file = try LogFixtures.write(disk, Self.descriptor, raw: raw)
    #expect(try Self.readAll(disk, file.path) == raw)
    // The 21 random chunks keep their size; most of the other 7 must be compressed.
    #expect(file.size < 25 * Limits.snapshotChunk)
  }

  @Test("a sector that cannot be read under the header's copy costs the copy, not the snapshot")
  func unreadableTail() throws {
    for isWritable in [true, false] {
      let disk = try LogFixtures.formatted()
      let log = try LogFixtures.open(disk).log
      try log.append(LogFixtures.entries(1, 2...9))
      try log.sync()
      try log.adopt(try LogFixtures.write(disk, LogFixtures.snapshot(1, 9), raw: Self.raw(900)))
      let path = "snapshots/snapshot-9-1"
      let last = (disk.bytes(path).count - 1) / 4096
      disk.unreadable[path] = [last]
      if !isWritable { disk.unwritable = [path] }
      let recovery = try LogFixtures.open(disk).recovery
      #expect(recovery.snapshot?.descriptor == LogFixtures.snapshot(1, 9))
      let note = LogRecoveryDiagnostic.copyRewritten(path: path, copy: 1)
      #expect(recovery.notes.contains(isWritable ? note : .copyLost(path: path, copy: 1)))
    }
  }

  /// Checks that `verify` detects the corruption, and that reading either fails or, when only one
  /// header copy is corrupt, returns the correct data.
  private func checkDamaged(
    _ disk: SimulatedDisk, _ path: String, _ raw: [UInt8], _ context: String
  ) {
    #expect(throws: LogError.self, "\(context)") { try SnapshotReader(disk, path: path).verify() }
    guard let read = try? Self.readAll(disk, path) else { return }
    #expect(read == raw, "\(context)")
    #expect((try? SnapshotReader(disk, path: path))?.descriptor == Self.descriptor, "\(context)")
  }

  @Test("no flipped bit of a snapshot is overlooked, and none changes what is read")
  func everyBit() throws {
    let disk = try LogFixtures.formatted()
    let raw = Self.raw(900)
    let file = try LogFixtures.write(disk, Self.descriptor, raw: raw)
    let bytes = disk.bytes(file.path)
    for bit in 0..<bytes.count * 8 where bytes[bit / 8] != 0 || bit % 61 == 0 {
      disk.setBytes(file.path, bytes)
      disk.flip(file.path, bit: bit)
      checkDamaged(disk, file.path, raw, "bit \(bit)")
    }
  }

  @Test("no truncation of a snapshot is overlooked, and nothing after its end")
  func everyTruncation() throws {
    let disk = try LogFixtures.formatted()
    let raw = Self.raw(900)
    let file = try LogFixtures.write(disk, Self.descriptor, raw: raw)
    let bytes = disk.bytes(file.path)
    for size in stride(from: 0, to: bytes.count, by: 3) {
      disk.setBytes(file.path, Array(bytes[..<size]))
      checkDamaged(disk, file.path, raw, "cut to \(size)")
    }
    disk.setBytes(file.path, bytes + [0])
    checkDamaged(disk, file.path, raw, "one byte more")
  }

  @Test("a snapshot with one corrupt header copy is readable and repaired at startup")
  func headerCopies() throws {
    let disk = try LogFixtures.formatted()
    let raw = Self.raw(300_000, compressible: false)
    let file = try LogFixtures.write(disk, Self.descriptor, raw: raw)
    let bytes = disk.bytes(file.path)
    let last = (bytes.count - 1) / 4096
    for (copy, sector) in [0, last].enumerated() {
      let damaged = disk.copy()
      let start = sector * 4096
      // Corrupt the trailing copy's whole sector. In the first sector corrupt only the header,
      // because chunks follow it.
      let length = copy == 0 ? SnapshotFileFormat.header(Self.descriptor).count : 4096
      for offset in start..<min(start + length, bytes.count) {
        damaged.flip(file.path, bit: offset * 8)
      }
      #expect(try Self.readAll(damaged, file.path) == raw)
      let recovery = try LogFixtures.open(damaged).recovery
      #expect(recovery.notes.contains(.copyRewritten(path: file.path, copy: copy)))
      #expect(recovery.snapshot == file)
      #expect(damaged.bytes(file.path) == bytes)
    }
  }

  @Test("swapped chunks are rejected even though each is intact")
  func swappedChunks() throws {
    let disk = try LogFixtures.formatted()
    let raw = Self.raw(3 * Limits.snapshotChunk, compressible: false)
    let file = try LogFixtures.write(disk, Self.descriptor, raw: raw)
    let bytes = disk.bytes(file.path)
    let header = SnapshotFileFormat.header(Self.descriptor).count
    let chunk = SnapshotFileFormat.chunk(raw[..<Limits.snapshotChunk], previous: 0).bytes.count
    let first = bytes[header..<header + chunk]
    let second = bytes[header + chunk..<header + 2 * chunk]
    disk.setBytes(
      file.path, Array(bytes[..<header] + second + first + bytes[(header + 2 * chunk)...]))
    #expect(throws: LogError.self) { _ = try Self.readAll(disk, file.path) }
  }

  @Test("pitfall 53: an oversized chunk is rejected before it is allocated")
  func bomb() throws {
    let disk = try LogFixtures.formatted()
    let header = SnapshotFileFormat.header(Self.descriptor)
    let bomb = LZ4.compressFrame([UInt8](repeating: 0, count: 64 << 20)[...])
    for claimed in [UInt32(100), .max] {
      var writer = ByteWriter()
      writer.write(raw: header)
      var prefix = ByteWriter()
      prefix.write(claimed)
      prefix.write(UInt32(bomb.count))
      let seed = Checksum.crc32c(prefix.bytes, seed: Checksum.crc32c(header))
      writer.write(raw: prefix.bytes)
      writer.write(Checksum.crc32c(bomb, seed: seed))
      writer.write(raw: bomb)
      disk.setBytes("snapshots/bomb", writer.bytes)
      #expect(throws: LogError.self) { _ = try Self.readAll(disk, "snapshots/bomb") }
    }
  }

  @Test("random bytes are never a snapshot, and never trap")
  func fuzz() throws {
    let disk = try LogFixtures.formatted()
    let header = SnapshotFileFormat.header(Self.descriptor)
    var random = SeededRandom(seed: 11)
    for round in 0..<3000 {
      let noise = (0..<Int(random.below(300))).map { _ in UInt8(truncatingIfNeeded: random.next()) }
      disk.setBytes("snapshots/noise", round % 2 == 0 ? noise : header + noise)
      #expect(throws: LogError.self) { _ = try Self.readAll(disk, "snapshots/noise") }
    }
  }

  @Test("a file of another version is refused by its version")
  func version() throws {
    let disk = try LogFixtures.formatted()
    var bytes = disk.bytes(try LogFixtures.write(disk, Self.descriptor).path)
    let length = SnapshotFileFormat.header(Self.descriptor).count
    for start in [0, 4096] {
      bytes[start + 4] = 9
      var writer = ByteWriter()
      writer.write(Checksum.crc32c(bytes[start..<start + length - 4]))
      bytes.replaceSubrange(start + length - 4..<start + length, with: writer.bytes)
    }
    disk.setBytes("snapshots/new", bytes)
    #expect(
      throws: LogError.unsupportedVersion(path: "snapshots/new", found: 9, supported: 2)
    ) { _ = try SnapshotReader(disk, path: "snapshots/new") }
  }

  @Test("a crash while a snapshot is written leaves all of it or nothing of that name")
  func crashes() throws {
    let raw = Self.raw(300_000, compressible: false)
    let steps = try { () throws -> Int in
      let disk = try LogFixtures.formatted()
      let before = disk.steps
      _ = try LogFixtures.write(disk, Self.descriptor, raw: raw)
      return disk.steps - before
    }()
    for step in 1...steps {
      for seed in UInt64(1)...10 {
        let disk = try LogFixtures.formatted()
        disk.crashStep = disk.steps + step
        #expect(throws: LogError.self) { try LogFixtures.write(disk, Self.descriptor, raw: raw) }
        var random = SeededRandom(seed: seed)
        let found = disk.afterCrash(&random)
        let path = SnapshotFileFormat.path(Self.descriptor.position)
        if found.names[path] != nil { #expect(try Self.readAll(found, path) == raw) }
        let recovery = try LogFixtures.open(found).recovery
        #expect(recovery.slots == [.entry(LogFixtures.genesis)] || recovery.snapshot != nil)
        #expect(!found.names.keys.contains { $0.hasSuffix(".partial") })
      }
    }
  }

  @Test("pitfall 38: a snapshot of nothing cannot be written")
  func emptySnapshot() async {
    await #expect(processExitsWith: .failure) {
      _ = try SnapshotWriter(try LogFixtures.formatted(), LogFixtures.snapshot(0, 0))
    }
  }
}
