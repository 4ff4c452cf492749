import Histories
import Testing

@testable import Properties

/// Seed 1009875 produced a register with 138 distinct writes of unknown outcome, too many for the
/// linearizability search to try individually.
@Suite("Registers with many unknown outcomes")
struct UnknownOutcomesTests {
  private let budget = LinearizabilityBudget(steps: 1_000_000, configurations: 10_000)

  // Each round has writes and compare-and-sets of distinct values with unknown outcomes. A later
  // read observes one of them, and some compare-and-sets fail their comparison.
  private func history(rounds: Int, lastRead: Int64) throws -> History {
    var recorder = HistoryRecorder()
    var client: Int64 = 0
    func record(
      _ function: String, _ argument: HistoryValue, _ outcome: HistoryOperation.Outcome,
      _ result: HistoryValue? = nil
    ) {
      client += 1
      recorder.invoke(.client(client), function, argument)
      recorder.complete(.client(client), outcome, result)
    }
    var value: Int64 = 0
    for round in 0..<Int64(rounds) {
      for _ in 0..<4 {
        record("write", .integer(value + 1), .unknown)
        record("cas", .list([.integer(value), .integer(value + 2)]), .unknown)
        record("cas", .list([.null, .integer(value + 3)]), .unknown)
        value += 3
      }
      record("write", .integer(-round), .ok)
      record("cas", .list([.null, .integer(value + 1)]), .ok, .boolean(false))
      record("read", .null, .ok, .integer(value - 2))
      record("cas", .list([.integer(value - 2), .integer(value + 2)]), .ok, .boolean(false))
      value += 2
    }
    record("read", .null, .ok, .integer(lastRead))
    return try History(recorder.events)
  }

  @Test("the search finishes by skipping unobserved writes")
  func decided() throws {
    let good = try history(rounds: 12, lastRead: 1)
    #expect(try RegisterLinearizability.check(good, budget: budget).holds == true)
  }

  @Test("a read of a value that was never written is still detected")
  func violationDetected() throws {
    let bad = try history(rounds: 12, lastRead: 1_000_000)
    #expect(try RegisterLinearizability.check(bad, budget: budget).holds == false)
  }

  @Test("an unobserved write can still explain a failed compare-and-set")
  func failedCompareAndSet() throws {
    let explained = try History.sequence("0 :write 1 → 1\n1 :write 2 → ?\n2 :cas [1 3] → false")
    #expect(try RegisterLinearizability.check(explained).holds == true)
    let chained = try History.sequence("0 :write 1 → 1\n1 :cas [1 2] → ?\n2 :cas [1 3] → false")
    #expect(try RegisterLinearizability.check(chained).holds == true)
    let impossible = try History.sequence("0 :write 1 → 1\n1 :cas [5 2] → ?\n2 :cas [1 3] → false")
    #expect(try RegisterLinearizability.check(impossible).holds == false)
  }
}
