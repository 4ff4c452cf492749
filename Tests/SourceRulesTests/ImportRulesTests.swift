import Testing

@Suite("Import rules")
struct ImportRulesTests {
  @Test("a deterministic module imports neither system modules nor I/O modules")
  func determinism() {
    let text = "import RaftTypes\nimport Foundation\ninternal import Glibc\nimport PosixStorage\n"
    #expect(LintFixture.lines(ImportRules.determinism, text) == [2, 3, 4])
    #expect(LintFixture.lines(ImportRules.determinism, text, at: LintFixture.ioPath) == [])
  }

  @Test("tests of deterministic modules do not import Foundation")
  func foundation() {
    let text = "@testable import RaftTypes\nimport Foundation\n"
    let path = "Tests/BaseTypesTests/Sample.swift"
    #expect(LintFixture.lines(ImportRules.foundation, text, at: path) == [2])
  }
}
