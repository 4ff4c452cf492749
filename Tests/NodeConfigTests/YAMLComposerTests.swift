import Testing

@testable import NodeConfig

@Suite("YAML documents")
struct YAMLComposerTests {
  private static let bounds = YAMLBounds(values: 7, bytes: 10, depth: 2)

  private func error(in text: String) -> YAMLError? {
    do { _ = try YAMLComposer.compose(text, within: Self.bounds) } catch { return error }
    return nil
  }

  @Test(
    "an alias counts as the values, bytes and depth of its anchor",
    arguments: [
      ("", nil), ("- &a [1, 2]\n- *a", nil), ("- &a [1, 2]\n- *a\n- *a", 3),
      ("- &a abcdef\n- *a", 2), ("- &a [1]\n- [*a]", 2), ("[[[[", 1),
    ] as [(String, Int?)])
  func expansion(text: String, line: Int?) {
    #expect(error(in: text) == line.map { .exceeds(Self.bounds, line: $0) })
  }

  @Test(
    "an error gives its position, and quotes no value",
    arguments: [
      ("a: 1\nb: c: d", "line 2, column 5: mapping values are not allowed in this context"),
      ("- *undefined", "line 1, column 3: found undefined alias"),
      ("- &a [*a]", "line 1, column 7: found undefined alias"),
      ("a\n---\nb", "line 2, column 1: found another document"),
      ("a: 1\n'a': 2", "line 1: the key a is repeated"),
      ("a: 1\nb: se\u{1}cret", "line 2: control characters are not allowed"),
    ])
  func errors(text: String, message: String) {
    #expect(error(in: text)?.description == "invalid YAML at " + message)
  }

  @Test("node.yaml decodes standard tags, and stays valid with others but warns of each")
  func tagsInNodeFile() throws {
    let file = try ConfigurationFile(
      text: """
        node: !!map
          id: !!int 1
          name: !!binary bjE=
          data: !path /var/lib/quoin
        log: !section
          level: !hunter2
        """)
    #expect([file[.nodeID], file[.nodeName], file[.nodeData]] == ["1", "n1", "/var/lib/quoin"])
    let advice = "is not supported; write the value itself, without a tag"
    #expect(
      file.warnings.sorted()
        == [
          "4: the tag !path \(advice)", "5: the tag !section \(advice)",
          "6: ! begins a tag; put the value in quotes",
        ].map { "ignoring a YAML tag in node.yaml, line " + $0 })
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
