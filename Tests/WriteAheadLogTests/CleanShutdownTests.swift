import RaftTypes
import Testing

@testable import WriteAheadLog

@Suite("The record of a clean stop")
struct CleanShutdownTests {
  private let record = CleanShutdown(
    incarnation: DiskIncarnation(7), logEnd: LogPosition(term: Term(3), index: LogIndex(42)),
    commit: LogIndex(40))

  @Test("it survives a power failure, and is gone for good once a start has taken it")
  func takenOnce() throws {
    let disk = CrashableDisk()
    #expect(try CleanShutdown.take(from: disk) == nil)
    try record.write(to: disk)
    let restarted = disk.afterCrash(.nothing)
    #expect(try CleanShutdown.take(from: restarted) == record)
    #expect(try CleanShutdown.take(from: restarted.afterCrash(.nothing)) == nil)
  }

  @Test("a corrupt or unreadable record counts as a crash, and is removed")
  func corrupt() throws {
    for bit in 0...(36 * 8) {
      let disk = CrashableDisk()
      try record.write(to: disk)
      if bit < 36 * 8 { disk.flip("shutdown", bit: bit) } else { disk.unreadable["shutdown"] = [0] }
      #expect(try CleanShutdown.take(from: disk) == nil, "bit \(bit)")
      #expect(try !disk.exists("shutdown"))
    }
  }
}
