internal import Benchmark
internal import JSONText

/// Formats a benchmark's results as text or JSON.
struct BenchReport {
  let plan: BenchmarkPlan
  let results: BenchmarkStatistics

  private static let percentiles: [(heading: String, name: StaticString, share: Double)] = [
    ("P50", "p50_ns", 0.5), ("P90", "p90_ns", 0.9), ("P99", "p99_ns", 0.99),
    ("P99.9", "p999_ns", 0.999), ("MAX", "max_ns", 1),
  ]

  private var parts: [(name: String, histogram: LatencyHistogram)] {
    [("put", results.puts), ("get", results.gets)].filter { $0.1.count > 0 }
  }

  private func rate(_ histogram: LatencyHistogram) -> Double {
    Double(histogram.count) / max(results.seconds, 1e-9)
  }

  var lines: [String] {
    let load = plan.rate.map { "\(NumberFormat.grouped(Int($0)))/s requested" } ?? "closed loop"
    let headline =
      "\(plan.connections) connections, \(load), \(NumberFormat.grouped(plan.keys)) keys, "
      + "\(plan.valueSize)-byte values, \(NumberFormat.seconds(results.seconds))"
    var table = Table(
      [("", .left), ("REQUESTS", .right), ("PER SECOND", .right)]
        + Self.percentiles.map { ($0.heading, .right) })
    for (name, histogram) in parts {
      table.add(
        [name, NumberFormat.grouped(histogram.count), NumberFormat.grouped(Int(rate(histogram)))]
          + Self.percentiles.map { NumberFormat.latency(histogram.percentile($0.share)) })
    }
    return [headline] + table.lines + diagnostics
  }

  private var diagnostics: [String] {
    let pause =
      "longest time without a response: \(NumberFormat.latency(results.longestPause)), until "
      + "\(NumberFormat.seconds(Double(results.longestPauseEnd) / 1e9))"
    let machine =
      "the machine running the benchmark paused for up to "
      + "\(NumberFormat.latency(results.longestMachinePause)); longest wait excluding those "
      + "pauses: \(NumberFormat.latency(results.longestServerPause))"
    return [pause, machine] + counts
  }

  private var counts: [String] {
    [
      (results.missing, "gets found no key (--fill writes them first)"),
      (results.busy, "requests were throttled (429)"),
      (results.refused, "requests were rejected" + (results.rejection.map { ": \($0)" } ?? "")),
      (results.lost, "requests were lost"),
      (results.notSent, "scheduled requests were not sent: every connection was busy"),
    ].filter { $0.0 > 0 }.map { "\(NumberFormat.grouped($0.0)) \($0.1)" }
  }

  var document: [UInt8] {
    var writer = JSONWriter()
    writer.beginObject()
    writer.member("connections", UInt64(plan.connections))
    writer.member("keys", UInt64(plan.keys))
    writer.member("value_size", UInt64(plan.valueSize))
    writer.name("seconds")
    writer.value(results.seconds)
    writer.member("missing", results.missing)
    writer.member("busy", results.busy)
    writer.member("refused", results.refused)
    writer.member("lost", results.lost)
    writer.member("not_sent", results.notSent)
    writer.member("pause_ns", results.longestPause)
    writer.member("pause_end_ns", results.longestPauseEnd)
    writer.member("own_pause_ns", results.longestServerPause)
    writer.member("machine_pause_ns", results.longestMachinePause)
    writer.name("max_ns_each_second")
    writer.beginArray()
    for latency in results.maxLatencyPerSecond { writer.value(latency) }
    writer.endArray()
    writer.name("put")
    write(results.puts, into: &writer)
    writer.name("get")
    write(results.gets, into: &writer)
    writer.endObject()
    return writer.bytes
  }

  private func write(_ histogram: LatencyHistogram, into writer: inout JSONWriter) {
    writer.beginObject()
    writer.member("requests", histogram.count)
    writer.name("per_second")
    writer.value(rate(histogram))
    writer.name("mean_ns")
    writer.value(histogram.mean)
    for (_, name, share) in Self.percentiles {
      writer.member(name, histogram.percentile(share))
    }
    writer.endObject()
  }
}
