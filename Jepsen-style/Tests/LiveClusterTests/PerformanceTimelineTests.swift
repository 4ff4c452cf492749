import Histories
import Testing

@testable import LiveCluster

@Suite("The timeline chart of a run")
struct PerformanceTimelineTests {
  @Test("each operation is counted in the bucket in which it ended")
  func buckets() {
    var recorder = HistoryRecorder()
    for (number, end) in [(1, 0.1), (2, 0.2), (3, 1.9)] {
      recorder.invoke(.client(Int64(number)), "read", at: 0)
      recorder.complete(
        .client(Int64(number)), number == 2 ? .failed : .ok, at: UInt64(end * 1e9))
    }
    let timeline = PerformanceTimeline(recorder.history, seconds: 2)
    #expect(timeline.buckets.count == 8)
    #expect(timeline.buckets[0].ok == 1 && timeline.buckets[0].failed == 1)
    #expect(timeline.buckets[7].worst == 1900)
    #expect(timeline.buckets[3].median == nil)
  }

  @Test("a long run has a bounded number of buckets")
  func long() {
    #expect(PerformanceTimeline(History(), seconds: 1800).buckets.count <= 241)
  }

  @Test("the chart labels faults and escapes markup")
  func chart() {
    let faults = [
      FaultRecord(
        kind: .partition, summary: "n1→n2 <&>", from: 0, to: 2_000_000_000,
        injection: .injected("9 frames"))
    ]
    let chart = TimelineChart.draw(
      "a \"title\"", PerformanceTimeline(History(), seconds: 4), faults)
    #expect(chart.contains("<title>n1→n2 &lt;&amp;&gt;</title>"))
    #expect(chart.contains("a &quot;title&quot;"))
    #expect(chart.contains(">partition</text>"))
    #expect(!chart.contains("nan") && !chart.contains("inf"))
  }
}
