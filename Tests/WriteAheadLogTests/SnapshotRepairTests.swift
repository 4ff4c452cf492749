import Determinism
import RaftTypes
import SimulatedStorage
import TestTraits
import Testing

@testable import WriteAheadLog

@Suite("Repairing a snapshot from peers")
struct SnapshotRepairTests {
  private static let descriptor = LogFixtures.snapshot(2, 9)
  private static let path = SnapshotFileFormat.path(descriptor.position)
  /// Snapshot data spanning four full chunks and a short one.
  private static let raw = SnapshotFileTests.raw(
    4 * Limits.snapshotChunk + 5000, compressible: false)

  private func written() throws -> SimulatedDisk {
    let disk = try LogFixtures.formatted()
    _ = try LogFixtures.write(disk, Self.descriptor, raw: Self.raw)
    return disk
  }

  /// Repairs the snapshot on `disk` from the copies on `peers`.
  /// - Returns: The number of chunks fetched and the file, or nil if no peer has a needed chunk.
  @discardableResult
  private func repair(
    _ disk: SimulatedDisk, from peers: [SimulatedDisk]
  ) throws -> (chunks: Int, file: SnapshotFile)? {
    var repairer = try SnapshotFileRepairer(disk, Self.descriptor.position)
    var chunks = 0
    while true {
      switch try repairer.advance(limit: 100_000) {
      case .going: continue
      case .whole: return (chunks, try repairer.finish())
      case .missing(let offset):
        let taken = try peers.contains { peer in
          let chunk = try SnapshotFileRepairer.storedChunk(
            peer, Self.descriptor.position, at: offset)
          return try repairer.accept(chunk[...], at: offset)
        }
        guard taken else { return nil }
        chunks += 1
      }
    }
  }

  @Test("an intact file is left unchanged")
  func intact() throws {
    let disk = try written()
    let bytes = disk.bytes(Self.path)
    let repaired = try #require(try repair(disk, from: []))
    #expect(repaired.chunks == 0 && repaired.file.size == bytes.count)
    #expect(disk.bytes(Self.path) == bytes)
  }

  @Test("a corrupt sector is repaired with at most two chunks", .optimized)
  func everySector() throws {
    let intact = try written()
    let bytes = intact.bytes(Self.path)
    for sector in stride(from: 0, through: (bytes.count - 1) / 4096, by: 13) {
      let disk = intact.copy()
      for byte in sector * 4096..<min(sector * 4096 + 4096, bytes.count) where byte % 5 == 0 {
        disk.flip(Self.path, bit: byte * 8 + byte % 8)
      }
      let repaired = try #require(try repair(disk, from: [intact]), "sector \(sector)")
      #expect(repaired.chunks <= 2, "sector \(sector)")
      #expect(disk.bytes(Self.path) == bytes, "sector \(sector)")
    }
  }

  @Test("a file truncated to any length is repaired")
  func truncated() throws {
    let intact = try written()
    let bytes = intact.bytes(Self.path)
    for size in [0, 5, 100, 4096, 300_000, bytes.count - 4200, bytes.count - 1] {
      let disk = intact.copy()
      disk.setBytes(Self.path, Array(bytes[..<size]))
      #expect(try repair(disk, from: [intact]) != nil, "cut to \(size)")
      #expect(disk.bytes(Self.path) == bytes, "cut to \(size)")
    }
  }

  @Test("pitfall 50: one intact copy of each chunk in the cluster repairs every node")
  func corruptionOnEveryNode() throws {
    let intact = try written()
    let bytes = intact.bytes(Self.path)
    let disks = (0..<3).map { _ in intact.copy() }
    var offsets = [0]
    var repairer = try SnapshotFileRepairer(intact, Self.descriptor.position)
    while try repairer.advance(limit: 1) == .going { offsets.append(repairer.verifiedOffset) }
    for (part, start) in offsets.enumerated() {
      for node in 0..<3 where node != part % 3 { disks[node].flip(Self.path, bit: start * 8 + 70) }
    }
    for node in 0..<3 {
      let others = (0..<3).filter { $0 != node }.map { disks[$0].copy() }
      let disk = disks[node].copy()
      let repaired = try #require(try repair(disk, from: others))
      #expect(repaired.chunks >= 3 && disk.bytes(Self.path) == bytes)
    }
  }

  @Test("repair does not complete if no peer has an intact chunk")
  func noIntactCopy() throws {
    let disks = try (0..<3).map { _ in
      let disk = try written()
      disk.flip(Self.path, bit: 5000 * 8)
      return disk
    }
    #expect(try repair(disks[0], from: [disks[1], disks[2]]) == nil)
  }

  @Test("invalid chunks are rejected and not written")
  func invalidChunks() throws {
    let intact = try written()
    let disk = intact.copy()
    disk.flip(Self.path, bit: 2000 * 8)
    let damaged = disk.bytes(Self.path)
    var repairer = try SnapshotFileRepairer(disk, Self.descriptor.position)
    guard case .missing(let offset) = try repairer.advance() else {
      Issue.record("the damage was overlooked")
      return
    }
    let good = try SnapshotFileRepairer.storedChunk(intact, Self.descriptor.position, at: offset)
    var random = SeededRandom(seed: 50)
    for round in 0..<200 {
      var chunk = good
      switch round % 3 {
      case 0: chunk[Int(random.below(UInt64(Limits.snapshotChunk)))] ^= 1 << UInt8(random.below(8))
      case 1: chunk = Array(chunk.prefix(Int(random.below(UInt64(Limits.snapshotChunk)))))
      default: chunk = (0..<64).map { _ in UInt8(truncatingIfNeeded: random.next()) }
      }
      #expect(try repairer.accept(chunk[...], at: offset) == false)
    }
    #expect(try repairer.accept(good[...], at: offset + 1) == false)
    #expect(disk.bytes(Self.path) == damaged)
    #expect(try repairer.accept(good[...], at: offset))
    #expect(try repairer.advance() == .whole)
  }

  @Test("pitfall 52: a crash at any step of a repair leaves a file that can be repaired")
  func crashes() throws {
    let intact = try written()
    let bytes = intact.bytes(Self.path)
    let damaged = { () -> SimulatedDisk in
      let disk = intact.copy()
      for byte in [10, 50_000, 300_000, bytes.count - 5] { disk.flip(Self.path, bit: byte * 8) }
      return disk
    }
    let dryRun = damaged()
    try repair(dryRun, from: [intact])
    #expect(dryRun.steps > 3)
    for step in 1...dryRun.steps {
      for seed in UInt64(1)...5 {
        let disk = damaged()
        disk.crashStep = step
        _ = try? repair(disk, from: [intact])
        var random = SeededRandom(seed: seed)
        let found = disk.afterCrash(&random)
        #expect(try repair(found, from: [intact]) != nil)
        #expect(found.bytes(Self.path) == bytes, "step \(step)")
      }
    }
  }

  @Test("a repaired snapshot restores lost state")
  func restoresLostState() throws {
    let disk = try LogFixtures.formatted()
    let log = try LogFixtures.open(disk).log
    try log.adopt(try LogFixtures.write(disk, Self.descriptor, raw: Self.raw))
    try log.reset(to: Self.descriptor)
    let intact = disk.copy()
    disk.flip(Self.path, bit: 5000 * 8)
    let (again, lost) = try LogFixtures.open(disk)
    #expect(lost.damaged == [Self.descriptor.position] && lost.snapshot == nil)
    let repaired = try #require(try repair(disk, from: [intact]))
    #expect(try again.adopt(repaired.file))
    #expect(try LogFixtures.recover(disk).snapshot == repaired.file)
  }

  @Test("a file that is sent is checked as far as it is sent")
  func verifiesWhileSending() throws {
    let disk = try written()
    let bytes = disk.bytes(Self.path)
    disk.flip(Self.path, bit: 700_000 * 8)
    var reader = try SnapshotReader(disk, path: Self.path)
    #expect(try reader.verifiedBytes(200_000, at: 0) == Array(bytes[..<200_000]))
    #expect(try reader.verifiedBytes(200_000, at: 200_000) == Array(bytes[200_000..<400_000]))
    #expect(throws: LogError.self) { try reader.verifiedBytes(200_000, at: 600_000) }
    var late = try SnapshotReader(disk, path: Self.path)
    #expect(throws: LogError.self) { try late.verifiedBytes(1000, at: 800_000) }
    let good = try written()
    var intact = try SnapshotReader(good, path: Self.path)
    var sent: [UInt8] = []
    while sent.count < bytes.count { sent += try intact.verifiedBytes(262_144, at: sent.count) }
    #expect(sent == bytes)
  }
}
