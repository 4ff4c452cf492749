import Determinism
import Testing

@testable import LiveCluster

@Suite("Write downtime as seen by a client")
struct WriteDowntimeTests {
  private func probe(_ end: UInt64, _ outcome: WriteProbeResult.Outcome = .written)
    -> WriteProbeResult
  {
    WriteProbeResult(number: end, begin: end - 1, end: end, outcome: outcome)
  }

  @Test("downtime is the longest gap between acknowledged writes, in any input order")
  func longest() {
    let probes = [probe(40), probe(10), probe(90), probe(20)]
    #expect(WriteDowntime.longest(probes, in: 5...95) == 50)
  }

  @Test("a failed or timed-out write does not end a gap")
  func unanswered() {
    let failed = [probe(30, .refused), probe(50, .broken), probe(60, .silent)]
    let probes = [probe(10)] + failed + [probe(80)]
    #expect(WriteDowntime.longest(probes, in: 5...85) == 70)
  }

  @Test("without recovery, downtime lasts until the end of the round")
  func neverRecovered() {
    #expect(WriteDowntime.longest([probe(10), probe(20)], in: 5...1000) == 980)
    #expect(WriteDowntime.longest([], in: 5...1000) == 995)
  }

  @Test("quantiles use the nearest-rank method")
  func quantiles() {
    var random = SeededRandom(seed: 3)
    for _ in 0..<300 {
      let values = (0..<(1 + random.below(250))).map { _ in random.below(50) }
      let distribution = SampleDistribution(values)
      for percent in [1, 50, 99, 100] {
        let found = distribution.quantile(Double(percent) / 100)
        let notAbove = values.count { $0 <= found }
        let below = values.count { $0 < found }
        #expect(notAbove * 100 >= percent * values.count && below * 100 < percent * values.count)
      }
    }
    #expect(SampleDistribution([]).quantile(0.5) == 0)
  }

  @Test("a probe record round-trips, and a partial line is rejected")
  func lines() {
    let probe = WriteProbeResult(number: 7, begin: 100, end: 200, outcome: .silent)
    #expect(WriteProbeResult(line: probe.line.dropLast()) == probe)
    #expect(
      WriteProbeResult(line: "7 100 200") == nil && WriteProbeResult(line: "7 100 200 sil") == nil)
  }
}
