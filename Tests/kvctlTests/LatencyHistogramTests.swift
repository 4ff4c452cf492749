import Determinism
import Testing

@testable import Benchmark
@testable import kvctl

@Suite("Latency histogram")
struct LatencyHistogramTests {
  @Test("every percentile lies within 0.8 % of a sorted list's")
  func oracle() {
    var random = SeededRandom(seed: 11)
    for round in 0..<20 {
      var histogram = LatencyHistogram()
      var sorted: [UInt64] = []
      for _ in 0..<(1 + Int(random.below(2000))) {
        let value = random.next() >> random.below(64)
        histogram.record(value)
        sorted.append(value)
      }
      sorted.sort()
      for quantile in [0.0, 0.1, 0.5, 0.9, 0.99, 0.999, 1] {
        let rank = max(1, Int((quantile * Double(sorted.count)).rounded(.up)))
        let exact = sorted[rank - 1]
        let reported = histogram.percentile(quantile)
        #expect(reported >= exact && reported - exact <= exact / 128, "round \(round), \(quantile)")
      }
      #expect(histogram.largest == sorted.last)
    }
  }

  @Test("each bucket begins where the one before it ends, up to the largest number")
  func buckets() {
    var expected: UInt64 = 0
    for bucket in 0..<7424 {
      #expect(LatencyHistogram.bucket(of: expected) == bucket)
      let end = LatencyHistogram.largestValue(in: bucket)
      #expect(LatencyHistogram.bucket(of: end) == bucket)
      if end == .max { return #expect(bucket == 7423) }
      expected = end + 1
    }
    Issue.record("the buckets end at \(expected)")
  }

  @Test("merging is recording everything in one")
  func merge() {
    var random = SeededRandom(seed: 3)
    var (one, two, both) = (LatencyHistogram(), LatencyHistogram(), LatencyHistogram())
    for number in 0..<1000 {
      let value = random.below(1 << 40)
      if number % 3 == 0 { one.record(value) } else { two.record(value) }
      both.record(value)
    }
    one.merge(two)
    #expect(one.count == both.count)
    #expect(one.percentile(0.99) == both.percentile(0.99))
    #expect(one.largest == both.largest)
  }

  @Test("an empty histogram reports zero")
  func empty() {
    #expect(LatencyHistogram().percentile(0.99) == 0)
    #expect(LatencyHistogram().mean == 0)
  }
}
