internal import ArgumentParser
internal import Benchmark
internal import ClusterAdmin
internal import KeyValueClient

struct BenchCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "bench", abstract: "Measure throughput and latency.",
    discussion: """
      By default the load is closed-loop: each connection sends its next request when it receives \
      a response. With --rate, requests are sent on a fixed schedule (open-loop), and latency is \
      measured from each request's scheduled time.

      Reads are linearizable. Latencies are accurate to 0.8%.

      Examples:
        kvctl bench put --seconds 30
        kvctl bench mixed --fill --rate 5000 --put-percent 10
      """)

  enum Workload: String, ExpressibleByArgument, CaseIterable { case put, get, mixed }

  @Argument(help: "Workload.")
  var work: Workload
  @Option(name: [.short, .long], help: "Number of connections.")
  var connections = 64
  @Option(help: "Number of distinct keys.")
  var keys = 100_000
  @Option(help: "Key prefix (accepts escapes such as \\xHH).")
  var prefix = KeyArgument(bytes: Array("bench/".utf8)[...])
  @Option(help: "Value size in bytes.")
  var valueSize = 256
  @Option(help: "Duration in seconds. Default: 10.")
  var seconds: Double?
  @Option(help: "Number of requests, instead of --seconds.")
  var count: Int?
  @Option(help: "Requests per second (open loop).")
  var rate: Double?
  @Flag(help: "With --rate: drop a request if all connections are busy, instead of delaying it.")
  var drop = false
  @Option(help: "Number of additional idle connections.")
  var idle = 0
  @Option(help: "Percentage of puts in the mixed workload.")
  var putPercent = 50
  @Flag(help: "Write every key once before measuring.")
  var fill = false
  @Option(help: "Number of event-loop threads.")
  var threads = 1
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func validate() throws {
    let checks = [
      ((1...10_000).contains(connections), "--connections must be between 1 and 10000."),
      ((1...100_000_000).contains(keys), "--keys must be between 1 and 100000000."),
      ((0...(1 << 20)).contains(valueSize), "--value-size must be between 0 and 1048576."),
      (seconds.map { $0 > 0 && $0 < 1e6 } ?? true, "--seconds must be positive."),
      (count.map { $0 > 0 } ?? true, "--count must be positive."),
      (seconds == nil || count == nil, "Specify --seconds or --count, not both."),
      (rate.map { $0 > 0 && $0 < 1e8 } ?? true, "--rate must be positive."),
      (rate != nil || !drop, "--drop needs --rate."),
      ((0...30_000).contains(idle), "--idle must be between 0 and 30000."),
      ((0...100).contains(putPercent), "--put-percent must be between 0 and 100."),
      (
        (1...min(64, connections)).contains(threads),
        "--threads must be between 1 and the number of connections."
      ),
    ]
    for (holds, message) in checks where !holds { throw ValidationError(message) }
  }

  func run() async throws {
    let dialer = Dialer()
    let endpoints = try connection.resolved(dialer: dialer)
    // Fail early with a clear error if the cluster is unreachable.
    _ = try await connection.client(dialer: dialer).status()
    var plan = BenchmarkPlan(
      endpoints: endpoints, timeout: connection.timeout.duration, encryption: dialer.transport,
      monitor: TerminalProgressMonitor())
    plan.authorization = dialer.credentials.current?.authorization
    plan.length = count.map { .requests($0) } ?? .time(.seconds(seconds ?? 10))
    (plan.work, plan.rate, plan.dropsLateRequests) = (kind, rate, drop)
    (plan.connections, plan.idleConnections) = (connections, idle)
    (plan.keys, plan.prefix, plan.valueSize) = (keys, prefix.bytes, valueSize)
    InterruptSignal.watch()
    if fill {
      var filling = plan
      (filling.work, filling.length, filling.rate) = (.fill, .requests(keys), nil)
      let results = try await BenchmarkRunner.run(filling, threads: threads)
      guard results.refused + results.lost == 0 else {
        throw CommandFailure(
          "\(results.refused + results.lost) of \(keys) keys could not be written: "
            + (results.rejection ?? "see kvctl status"))
      }
    }
    if InterruptSignal.isRequested { plan.length = .requests(0) }
    let report = BenchReport(
      plan: plan, results: try await BenchmarkRunner.run(plan, threads: threads))
    try Printer.print(as: output.format, json: report.document, report.lines)
    if report.results.puts.count + report.results.gets.count == 0,
      let rejection = report.results.rejection
    {
      throw CommandFailure("no request for the keys under --prefix succeeded: \(rejection)")
    }
  }

  private var kind: BenchmarkPlan.Workload {
    switch work {
    case .put: .put
    case .get: .get
    case .mixed: .mixed(putPercent: putPercent)
    }
  }
}
