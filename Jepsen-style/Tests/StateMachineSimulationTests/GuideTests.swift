import TestTraits
import Testing

@Suite("TESTING-STATE-MACHINES.md")
struct GuideTests {
  @Test("the run of the guide finds the bug, and nothing in the sound queue", .optimized)
  func search() throws {
    let lines = GuideRun.search()
    #expect(lines.count == 1)
    #expect(try #require(lines.first).hasPrefix("ForgetfulQueue, seed "))
  }
}
