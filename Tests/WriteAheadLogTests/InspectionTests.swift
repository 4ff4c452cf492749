import RaftTypes
import SimulatedStorage
import Testing

@testable import WriteAheadLog

@Suite("Data directory inspection")
struct InspectionTests {
  private func findings(_ disk: SimulatedDisk) throws -> [LogInspectionResult] {
    var found: [LogInspectionResult] = []
    try LogInspection(disk).run { found.append($0) }
    return found
  }

  private func written() throws -> SimulatedDisk {
    let (disk, log) = try LogFixtures.log()
    try log.append(LogFixtures.entries(1, 2...4))
    try log.sync()
    try log.append(LogFixtures.entries(2, 4...5))
    try log.sync()
    try log.adopt(try LogFixtures.write(disk, LogFixtures.snapshot(1, 3)))
    return disk
  }

  @Test("records that a running node writes during the inspection are not reported as damage")
  func running() throws {
    let (disk, log) = try LogFixtures.log(LogOptions(segmentSize: 1 << 20, reserveSize: 4096))
    var found: [LogInspectionResult] = []
    try LogInspection(disk).run { result in
      found.append(result)
      guard case .record(let record, _) = result, record.last.index == LogIndex(1) else { return }
      #expect(throws: Never.self) {
        for index in UInt64(2)...9 {
          try log.append([LogFixtures.entry(1, index, size: 50_000)])
          try log.sync()
        }
      }
    }
    #expect(found.filter(\.isTrouble) == [])
    #expect(found.count { if case .record = $0 { true } else { false } } == 9)
  }

  @Test("inspection reports every file and record and changes nothing")
  func healthy() throws {
    let disk = try written()
    let before = disk.steps
    let found = try findings(disk)
    #expect(disk.steps == before)
    #expect(found.allSatisfy { !$0.isTrouble })
    #expect(found[0] == .identity(LogFixtures.identity))
    #expect(found[1] == .ballot(.blank, lostCopies: []))
    let entries = found.compactMap { finding -> [Entry]? in
      guard case .record(_, let entries) = finding else { return nil }
      return entries
    }
    #expect(
      entries == [
        [LogFixtures.genesis], LogFixtures.entries(1, 2...4), LogFixtures.entries(2, 4...5),
      ])
    #expect(found.contains { if case .snapshot = $0 { true } else { false } })
  }

  @Test("inspection reports corruption with file and offset, and continues past it")
  func damaged() throws {
    let disk = try written()
    disk.corrupt("ballot", sector: 1)
    disk.flip("snapshots/snapshot-3-1", bit: 777)
    disk.flip("wal/1.log", bit: (2 * 4096 + 64 + 80) * 8)
    let found = try findings(disk)
    #expect(found.contains(.ballot(.blank, lostCopies: [1])))
    let faulty = found.compactMap { finding -> RecordDescription? in
      guard case .faulty(let record) = finding else { return nil }
      return record
    }
    #expect(faulty.map(\.first) == [LogFixtures.position(1, 2)])
    #expect(faulty.map(\.last) == [LogFixtures.position(1, 4)])
    #expect(faulty.map(\.offset) == [2 * 4096 + 64])
    let damage = found.compactMap { finding -> String? in
      guard case .damage(let damage) = finding else { return nil }
      return damage.path
    }
    #expect(damage == ["snapshots/snapshot-3-1"])
    #expect(found.count { $0.isTrouble } == 3)
  }

  @Test("inspection fails without an identity file")
  func unformatted() {
    #expect(throws: LogError.file(.notFound(path: "identity"))) {
      _ = try findings(LogFixtures.emptyDisk())
    }
  }
}
