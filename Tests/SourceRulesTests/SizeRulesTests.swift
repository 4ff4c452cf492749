import Testing

@Suite("Size rules")
struct SizeRulesTests {
  @Test("a line of 101 characters is too long, in code and in comments, and bytes do not count")
  func lineLength() {
    let wide = "// " + String(repeating: "§", count: 97)
    #expect(LintFixture.lines(SizeRules.lineLength, wide) == [])
    #expect(LintFixture.lines(SizeRules.lineLength, "\n" + wide + "§\n") == [2])
  }

  @Test("a function of 71 lines is too long, whatever its signature looks like")
  func functionLength() {
    let body = String(repeating: "    work()\n", count: 68)
    func type(_ extra: String) -> String {
      "struct S {\n  func f(\n    a: Int = g { 1 }) throws -> [Int] {\n\(body)\(extra)  }\n}\n"
    }
    #expect(LintFixture.lines(SizeRules.functionLength, type("")) == [2])
    let shorter = type("").replacing(
      "    work()\n    work()\n    work()\n", with: "", maxReplacements: 1)
    #expect(LintFixture.lines(SizeRules.functionLength, shorter) == [])
  }

  @Test("long initialisers and computed properties are functions, long types are not")
  func otherBodies() {
    let body = String(repeating: "work()\n", count: 80)
    let text = "struct S {\ninit() {\n\(body)}\nvar v: Int {\n\(body)}\n}\n"
    #expect(LintFixture.lines(SizeRules.functionLength, text) == [2, 84])
  }
}
