/// The latencies, error counts and pauses measured in a benchmark.
package struct BenchmarkStatistics: Sendable {
  package var puts = LatencyHistogram()
  package var gets = LatencyHistogram()
  /// The number of get requests for keys that do not exist. They are also included in `gets`.
  package var missing: UInt64 = 0
  /// Requests rejected with status 429 because the server was overloaded.
  package var busy: UInt64 = 0
  /// The number of requests rejected with an HTTP status other than 429.
  package var refused: UInt64 = 0
  /// The error message of one rejected request.
  package var rejection: String?
  /// Requests that timed out or lost their connection.
  package var lost: UInt64 = 0
  /// The number of requests scheduled at the target rate but never sent, because all connections
  /// were busy.
  package var notSent: UInt64 = 0
  package var seconds: Double = 0
  /// The longest interval in which an event loop received no response, in nanoseconds.
  /// `longestPauseEnd` is the end of that interval, in nanoseconds since the start of the
  /// benchmark.
  package var longestPause: UInt64 = 0
  package var longestPauseEnd: UInt64 = 0
  /// Intervals without any response that lasted at least `SystemPauseDetector.minPause`.
  private var pauses: [SystemPauseDetector.Pause] = []
  /// The longest interval without a response, in nanoseconds, not counting time in which the
  /// benchmark's own machine was stalled.
  package private(set) var longestServerPause: UInt64 = 0
  /// The longest stall of the benchmark's own machine, as measured by `SystemPauseDetector`, in
  /// nanoseconds.
  package private(set) var longestMachinePause: UInt64 = 0
  /// The maximum latency of the responses in each second, in nanoseconds.
  package var maxLatencyPerSecond: [UInt64] = []

  /// - Parameter end: The end of the pause, in nanoseconds since the start of the benchmark.
  mutating func recordPause(_ pause: SystemPauseDetector.Pause, until end: UInt64) {
    if pause.length > longestPause { (longestPause, longestPauseEnd) = (pause.length, end) }
    if pause.length >= SystemPauseDetector.minPause { pauses.append(pause) }
  }

  /// Subtracts the stalls of the benchmark's own machine from each interval without responses, and
  /// attributes the remainder to the server.
  mutating func attributePauses(to machine: [SystemPauseDetector.Pause]) {
    for pause in pauses {
      let explained = machine.reduce(0) { $0 + $1.overlap(pause) }
      longestServerPause = max(longestServerPause, pause.length - min(explained, pause.length))
    }
    longestMachinePause = machine.map(\.length).max() ?? 0
  }

  /// - Parameter end: The time of the response, in nanoseconds since the start of the benchmark.
  mutating func recordResponse(_ latency: UInt64, at end: UInt64) {
    let second = min(Int(clamping: end / 1_000_000_000), 86_400)
    while maxLatencyPerSecond.count <= second { maxLatencyPerSecond.append(0) }
    maxLatencyPerSecond[second] = max(maxLatencyPerSecond[second], latency)
  }

  mutating func merge(_ other: BenchmarkStatistics) {
    puts.merge(other.puts)
    gets.merge(other.gets)
    missing += other.missing
    busy += other.busy
    refused += other.refused
    rejection = rejection ?? other.rejection
    lost += other.lost
    notSent += other.notSent
    seconds = max(seconds, other.seconds)
    if other.longestPause > longestPause {
      (longestPause, longestPauseEnd) = (other.longestPause, other.longestPauseEnd)
    }
    pauses += other.pauses
    for (second, latency) in other.maxLatencyPerSecond.enumerated() {
      recordResponse(latency, at: UInt64(second) * 1_000_000_000)
    }
  }
}
