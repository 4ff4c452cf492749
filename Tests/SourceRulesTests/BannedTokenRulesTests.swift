import Testing

@Suite("Word rules")
struct BannedTokenRulesTests {
  @Test(
    "forced tries, casts and unwraps are found",
    arguments: [
      "let a = try! f()", "let a = b as! C", "let a = b!", "f(b!.c)", "let a = b[0]!", "var a: T!",
      "let s = \"\\(a!)\"",
    ])
  func forceUnwrap(line: String) {
    #expect(LintFixture.lines(BannedTokenRules.forceUnwrap, line, at: LintFixture.ioPath) == [1])
  }

  @Test(
    "negation, inequality and prose are no force",
    arguments: [
      "if !a { }", "f(!a)", "a != b", "// never!", "let s = \"no!\"", "let s = #\"a\"b!\"#",
      "a || !b",
    ])
  func noForce(line: String) {
    #expect(LintFixture.lines(BannedTokenRules.forceUnwrap, line) == [])
  }

  @Test("what was left to do is found in comments and only there")
  func todoComments() {
    #expect(
      LintFixture.lines(BannedTokenRules.todoComments, "let a = 1  // TODO: b\n/* FIXME */\n") == [
        1, 2,
      ])
    #expect(
      LintFixture.lines(BannedTokenRules.todoComments, "let s = \"TODO\"\n// toDo methods\n") == [])
  }

  @Test("concurrency is found only in deterministic modules")
  func concurrency() {
    let text = "func f() async {\n  await g()\n}\nlet t = Task { }\nactor A {}\n"
    #expect(LintFixture.lines(BannedTokenRules.concurrency, text) == [1, 2, 4, 5])
    #expect(LintFixture.lines(BannedTokenRules.concurrency, text, at: LintFixture.ioPath) == [])
    #expect(LintFixture.lines(BannedTokenRules.concurrency, "// await the async Task\n") == [])
  }

  @Test("clocks are found, instants that came in are not")
  func clock() {
    #expect(
      LintFixture.lines(
        BannedTokenRules.clock, "let a = Date()\nlet b = time(nil)\nContinuousClock.now\n")
        == [1, 2, 3])
    #expect(
      LintFixture.lines(BannedTokenRules.clock, "let time = input.time\nfunc time() {}\n") == [])
  }

  @Test("chance is found, seeded chance is not")
  func randomness() {
    let bad = "Int.random(in: 0..<3)\na.shuffled()\na.hashValue\nvar h = Hasher()\n"
    #expect(LintFixture.lines(BannedTokenRules.randomness, bad) == [1, 2, 3, 4])
    let good = "a.shuffled(using: &dice)\nfunc hash(into hasher: inout Hasher) {}\n"
    #expect(LintFixture.lines(BannedTokenRules.randomness, good) == [])
  }

  @Test("print is found, a method of that name is not")
  func printing() {
    #expect(
      LintFixture.lines(BannedTokenRules.printing, "print(a)\ndebugPrint(a)\nreport.print(a)\n")
        == [1, 2])
  }

  @Test("a sleep is found in the tests of pure modules")
  func waiting() {
    let text = "import RaftTypes\nusleep(3)\n"
    #expect(
      LintFixture.lines(BannedTokenRules.waiting, text, at: "Tests/BaseTypesTests/A.swift") == [2])
    #expect(LintFixture.lines(BannedTokenRules.waiting, text, at: LintFixture.ioPath) == [])
  }
}
