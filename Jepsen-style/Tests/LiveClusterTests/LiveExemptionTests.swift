import ArgumentParser
import Exemptions
import Testing

@testable import faultlab

@Suite("Exemptions of the live trials")
struct LiveExemptionTests {
  private func tally(_ arguments: String...) throws -> LiveExemptionTally {
    try ExemptionsCommand.parse(arguments).tally()
  }

  @Test("a count passes at its ceiling and fails above it", arguments: LiveExemption.allCases)
  func ceiling(exemption: LiveExemption) throws {
    let limit = exemption.ceiling.limit(in: 1000)
    #expect(try tally("\(exemption.rawValue)=\(limit)/1000").passed)
    let above = try tally("\(exemption.rawValue)=\(limit + 1)/1000")
    #expect(!above.passed && above.lines.last?.hasSuffix(exemption.reason) == true)
  }

  @Test("counts of one name add up, and zeros are printed")
  func sums() throws {
    let tally = try tally("repeated-transfer=0/20", "repeated-transfer=0/1")
    #expect(tally.lines == ["exemption repeated-transfer: 0 in 21 transfers, ceiling 2"])
  }

  @Test(
    "an unknown name or a malformed count is rejected",
    arguments: [
      "other=0/1", "repeated-transfer", "repeated-transfer=1", "repeated-transfer=-1/1",
      "repeated-transfer=1/", "repeated-transfer=1/2/3", "=", "",
    ])
  func malformed(argument: String) {
    #expect(throws: (any Error).self) { try tally(argument) }
  }
}
