package import Histories

/// Writes `history.ndjson`, `faults.ndjson`, `verdict.json`, `verdict.txt` and `timeline.svg` to
/// the run's directory.
package struct FaultTestReportWriter {
  private let verdict: FaultTestResult
  private let events: [HistoryEvent]
  private let seconds: Double

  package init(_ verdict: FaultTestResult, _ events: [HistoryEvent], seconds: Double) {
    self.verdict = verdict
    self.events = events
    self.seconds = seconds
  }

  package func write() throws {
    let directory = verdict.options.directory
    try TextFile.write(
      HistoryWriter(format: .ndjson).bytes(of: events), to: directory + "/history.ndjson")
    let newline = [UInt8(ascii: "\n")]
    try TextFile.write(
      verdict.faults.flatMap { $0.json + newline }, to: directory + "/faults.ndjson")
    try TextFile.write(verdict.json + newline, to: directory + "/verdict.json")
    try TextFile.write("\(verdict)\n", to: directory + "/verdict.txt")
    let options = verdict.options
    let title =
      "\(options.workload), \(options.nodes) nodes, \(options.network), seed \(options.seed): "
      + "\(verdict.conclusion)"
    let timeline = PerformanceTimeline(try History(events), seconds: seconds)
    try TextFile.write(
      TimelineChart.draw(title, timeline, verdict.faults), to: directory + "/timeline.svg")
  }
}
