import TestTraits
import Testing

@Suite("DRIVE-YOUR-OWN-MACHINE.md")
struct GuideTests {
  @Test("the run of the guide finds the bug, and nothing in the sound queue", .optimized)
  func search() throws {
    let lines = GuideRun.search()
    #expect(lines.count == 1)
    #expect(try #require(lines.first).hasPrefix("ForgetfulQueue, seed "))
  }
}
