internal import AdminSupport
internal import KeyValueClient
internal import NIOCore

/// Generates one event loop's share of the load. It is confined to that loop, so a request needs no
/// lock or task.
///
/// In closed-loop mode, each client sends its next request after its reply. In open-loop mode,
/// requests are scheduled at a fixed rate and sent by idle clients. Latency is measured from the
/// scheduled time, so a stall counts for every request that it delays (Tene's "coordinated
/// omission"). With `dropsLateRequests`, a request that finds no idle client is counted and
/// dropped, which models many independent clients.
final class BenchmarkLoadGenerator {
  private let plan: BenchmarkPlan
  private let loop: any EventLoop
  private var requests: BenchmarkRequestGenerator
  private var statistics = BenchmarkStatistics()
  private let promise: EventLoopPromise<BenchmarkStatistics>
  private let counter: CompletedRequestCounter

  private var idle: [BenchmarkClient] = []
  private var open: Int
  private var start = NIODeadline.now()
  private var end: NIODeadline?
  /// The number of requests left to send, or nil if the run is limited by time.
  private var remaining: Int?
  private var issued = 0
  private var dropped = 0
  private var lastResponse: NIODeadline
  private var wakeupTimer: Scheduled<Void>?
  private var isYielding = false

  init(
    _ plan: BenchmarkPlan, _ requests: BenchmarkRequestGenerator, on loop: any EventLoop,
    counter: CompletedRequestCounter,
    promise: EventLoopPromise<BenchmarkStatistics>
  ) {
    self.plan = plan
    self.requests = requests
    self.loop = loop
    self.counter = counter
    self.promise = promise
    open = plan.connections
    lastResponse = start
    switch plan.length {
    case .requests(let count): (remaining, end) = (count, nil)
    case .time(let duration): (remaining, end) = (nil, start + TimeAmount(duration))
    }
  }

  /// Connects all clients before starting, so that connection setup is not measured.
  func run() {
    let clients = (0..<plan.connections).map {
      BenchmarkClient(plan, number: $0, on: loop, driver: self)
    }
    let opened = clients.map { $0.connect() }
    EventLoopFuture.andAllComplete(opened, on: loop).assumeIsolated().whenComplete { _ in
      self.begin(clients)
    }
  }

  private func begin(_ clients: [BenchmarkClient]) {
    start = .now()
    lastResponse = start
    if case .time(let duration) = plan.length { end = start + TimeAmount(duration) }
    idle = clients
    dispatch()
    checkTimeouts(of: clients)
  }

  // Checks all clients for timeouts periodically. A timer per request would make each request about
  // 10% more expensive, and timeouts need not be precise.
  private func checkTimeouts(of clients: [BenchmarkClient]) {
    guard open > 0 else { return }
    let now = NIODeadline.now()
    for client in clients { client.checkTimeout(at: now) }
    loop.assumeIsolated().scheduleTask(in: .milliseconds(100)) { self.checkTimeouts(of: clients) }
  }

  /// Makes a client available for the next request.
  func markIdle(_ client: BenchmarkClient) {
    idle.append(client)
    dispatch()
  }

  /// Records the outcome of a request.
  func record(_ outcome: BenchmarkClient.RequestOutcome, isPut: Bool, due: NIODeadline) {
    counter.add()
    switch outcome {
    case .done, .missing:
      let now = NIODeadline.now()
      let latency = UInt64(clamping: (now - due).nanoseconds)
      let time = UInt64(clamping: (now - start).nanoseconds)
      recordPause(now)
      statistics.recordResponse(latency, at: time)
      lastResponse = now
      if isPut { statistics.puts.record(latency) } else { statistics.gets.record(latency) }
      if outcome == .missing { statistics.missing += 1 }
    case .busy: statistics.busy += 1
    case .refused(let reason):
      statistics.refused += 1
      statistics.rejection = reason ?? statistics.rejection
    case .lost: statistics.lost += 1
    }
  }

  private func recordPause(_ now: NIODeadline) {
    guard now > lastResponse else { return }
    statistics.recordPause(
      SystemPauseDetector.Pause(
        from: lastResponse.uptimeNanoseconds, until: now.uptimeNanoseconds),
      until: UInt64(clamping: (now - start).nanoseconds))
  }

  private var isFinished: Bool {
    if plan.monitor.isInterrupted || remaining == 0 { return true }
    return end.map { NIODeadline.now() >= $0 } ?? false
  }

  private func dispatch() {
    var sent = 0
    while !idle.isEmpty, !isYielding {
      if isFinished { return closeIdle() }
      if sent == Limits.requestsPerIteration { return yieldToEventLoop() }
      let now = NIODeadline.now()
      var due = now
      if let rate = plan.rate {
        if plan.dropsLateRequests { dropLate(now, rate) }
        due = start + .nanoseconds(Int64(Double(issued + dropped) / rate * 1e9))
        guard due <= now else { return wake(at: due) }
      }
      guard let client = idle.popLast() else { return }
      issued += 1
      sent += 1
      if let count = remaining { remaining = count - 1 }
      var (request, isPut) = requests.next()
      if let authorization = plan.authorization {
        request.headers.append(("Authorization", authorization))
      }
      client.send(request, isPut: isPut, due: due)
    }
  }

  // Continues in the next event-loop iteration, so that replies are read in between.
  private func yieldToEventLoop() {
    isYielding = true
    loop.assumeIsolated().execute {
      self.isYielding = false
      self.dispatch()
    }
  }

  // Drops requests whose scheduled time has passed. The newest ones are kept, one for each idle
  // client.
  private func dropLate(_ now: NIODeadline, _ rate: Double) {
    let due = Int(Double((now - start).nanoseconds) / 1e9 * rate)
    let late = due - issued - dropped
    if late > idle.count { dropped += late - idle.count }
  }

  private func wake(at due: NIODeadline) {
    wakeupTimer?.cancel()
    wakeupTimer = loop.assumeIsolated().scheduleTask(deadline: min(due, end ?? due)) {
      self.dispatch()
    }
  }

  private func closeIdle() {
    wakeupTimer?.cancel()
    for client in idle { client.close() }
    open -= idle.count
    idle = []
    guard open == 0 else { return }
    // Compute when the benchmark ended. Requests that are rejected after the planned end time do
    // not extend the measured duration.
    let last = max(lastResponse, min(end ?? .now(), .now()))
    statistics.seconds = Double((last - start).nanoseconds) / 1e9
    if let rate = plan.rate, end != nil {
      statistics.notSent = UInt64(max(0, rate * statistics.seconds - Double(issued) - 1))
    }
    if let end { recordPause(min(end, .now())) }
    promise.succeed(statistics)
  }
}
