import NodeConfig
import Testing

@Suite("Limits on expanded YAML")
struct YAMLBoundsTests {
  @Test(
    "an alias counts as the values, bytes and depth of its anchor",
    arguments: [
      ("", nil), ("[a", nil), ("- *undefined", nil), ("- &a [1, 2]\n- *a", nil),
      ("- &a [1, 2]\n- *a\n- *a", 3), ("- &a abcdef\n- *a", 2), ("- &a [1]\n- [*a]", 2),
      ("[[[[", 1),
    ] as [(String, Int?)])
  func expansion(text: String, line: Int?) {
    #expect(YAMLBounds(values: 7, bytes: 10, depth: 2).firstExceedingLine(in: text) == line)
  }

  @Test("node.yaml with nested aliases as a key is rejected")
  func aliasesAsKey() {
    let levels = (1...60).map { "a\($0): &a\($0) [*a\($0 - 1), *a\($0 - 1)]\n" }
    let error = #expect(throws: ConfigurationError.self) {
      try ConfigurationFile(text: "a0: &a0 x\n" + levels.joined() + "*a60 : 1")
    }
    #expect(error.map { "\($0)" }?.contains("with its aliases expanded") == true)
  }
}
