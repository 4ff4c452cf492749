import FoundationEssentials
import FuzzTargets
import Testing

@Suite("Fuzzing corpus")
struct FuzzCorpusTests {
  /// A violation is a failed precondition, which ends the test run.
  @Test("every saved input passes its target's checks", arguments: FuzzTarget.allCases)
  func replay(target: FuzzTarget) throws {
    let file = URL(filePath: #filePath).deletingLastPathComponent()
      .appending(path: "Corpus/\(target.rawValue).txt")
    let lines = try String(contentsOf: file, encoding: .utf8).split(separator: "\n")
    #expect(lines.count >= 5)
    for line in lines { target.run(Array(try #require(Data(base64Encoded: String(line))))) }
  }
}
