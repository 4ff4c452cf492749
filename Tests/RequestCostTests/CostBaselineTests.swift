import Testing

@testable import RequestCost

@Suite("Instruction count baseline")
struct CostBaselineTests {
  private func cost(_ load: String, _ instructions: Int) -> PerRequestCost {
    PerRequestCost(load: load, instructions: instructions, retains: 3, releases: 4, allocations: 5)
  }

  private func compare(_ instructions: Int, against baseline: Int) -> BaselineComparison {
    BaselineComparison(cost: cost("put", instructions), baseline: cost("put", baseline))
  }

  @Test("a baseline round-trips through its text format")
  func roundTrip() {
    let baseline = CostBaseline(
      compiler: "Swift version 6.3.1 Target: x86_64",
      costs: [cost("put", 360_540), cost("get-64", 61_079)])
    #expect(CostBaseline(baseline.text) == baseline)
  }

  @Test(
    "a malformed baseline is rejected",
    arguments: [
      "", "compiler: x\n", "put 1 2 3 4\n", "compiler: x\nput 1 2 3\n",
      "compiler: x\nput a 2 3 4\n",
    ])
  func malformed(text: String) { #expect(CostBaseline(text) == nil) }

  @Test("a change of five percent in either direction is within tolerance")
  func withinTolerance() {
    #expect(compare(100_000, against: 100_000).isWithinTolerance)
    #expect(compare(105_000, against: 100_000).isWithinTolerance)
    #expect(compare(95_000, against: 100_000).isWithinTolerance)
  }

  @Test("one instruction beyond five percent is outside the tolerance")
  func outsideTolerance() {
    #expect(!compare(105_001, against: 100_000).isWithinTolerance)
    #expect(!compare(94_999, against: 100_000).isWithinTolerance)
  }

  @Test("the message has both counts, the difference, and the next step")
  func message() {
    #expect(
      compare(106_000, against: 100_000).summary
        == "put      106000 instructions, baseline 100000, +6.0 %: costs more than it did")
    #expect(
      compare(94_000, against: 100_000).summary
        == "put      94000 instructions, baseline 100000, -6.0 %: costs less; renew the baseline")
    #expect(
      compare(100_100, against: 100_000).summary
        == "put      100100 instructions, baseline 100000, +0.1 %")
  }
}
