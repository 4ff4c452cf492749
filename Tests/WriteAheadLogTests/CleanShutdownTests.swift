import RaftTypes
import SimulatedStorage
import Testing

@testable import WriteAheadLog

@Suite("Clean shutdown record")
struct CleanShutdownTests {
  private let record = CleanShutdownRecord(
    incarnation: DiskIncarnation(7), logEnd: LogPosition(term: Term(3), index: LogIndex(42)),
    commit: LogIndex(40))

  @Test("the record survives a power failure and is consumed exactly once")
  func takenOnce() throws {
    let disk = LogFixtures.emptyDisk()
    #expect(try CleanShutdownRecord.take(from: disk) == nil)
    try record.write(to: disk)
    let restarted = disk.afterCrash(.nothing)
    #expect(try CleanShutdownRecord.take(from: restarted) == record)
    #expect(try CleanShutdownRecord.take(from: restarted.afterCrash(.nothing)) == nil)
  }

  @Test("a corrupt or unreadable record counts as a crash, and is removed")
  func corrupt() throws {
    for bit in 0...(36 * 8) {
      let disk = LogFixtures.emptyDisk()
      try record.write(to: disk)
      if bit < 36 * 8 { disk.flip("shutdown", bit: bit) } else { disk.unreadable["shutdown"] = [0] }
      #expect(try CleanShutdownRecord.take(from: disk) == nil, "bit \(bit)")
      #expect(try !disk.exists("shutdown"))
    }
  }
}
