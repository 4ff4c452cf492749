import Testing

@Suite("Rules for feature levels")
struct LevelRulesTests {
  private let path = "Sources/Raft/Replica/A.swift"

  @Test("a comparison with a level of old data is found, except in the store")
  func storedLevels() {
    let text = """
      if store.level >= FeatureLevel(5) {}
      if status.level > .first {}
      if level.number < 4 {}
      if level >= .timedTokens, let level = FeatureLevel(code), list == all.first {}
      """
    #expect(LintFixture.lines(LevelRules.storedLevels, text, at: path) == [1, 2, 3])
    let store = "Sources/Storage/KeyValueStore/A.swift"
    #expect(LintFixture.lines(LevelRules.storedLevels, text, at: store) == [])
  }

  @Test("a second gate is found")
  func gate() {
    #expect(LintFixture.lines(LevelRules.gate, "if level >= .oldestLive {}\n", at: path) == [1])
  }
}
