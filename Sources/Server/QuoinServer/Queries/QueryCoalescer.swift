import ClientProtocol
import ClientServices
import Determinism
import LoopEnvironment
import NIOCore
import NodeRuntime
internal import ProcessSupport

/// Serves concurrent requests for a value with one fetch. A request that arrives during a fetch
/// waits for the next one, so its result is never older than the request. Confined to one event
/// loop.
final class QueryCoalescer<Value> {
  private let loop: any EventLoop
  private let timeout: TimeAmount?
  private var budget: QueryCPUBudget?
  private let fetch: (@escaping Completion<Value>) -> Void
  /// The requests that the running fetch serves.
  private var current: [Completion<Value>] = []
  private var next: [Completion<Value>] = []
  /// Whether a fetch is running or scheduled.
  private var isBusy = false
  private var isOverdue = false

  /// - Parameters:
  ///   - timeout: Once a fetch has taken this long, all requests fail until it completes.
  ///   - budget: Limits the CPU time that calls of `fetch` take on this thread.
  init(
    on loop: any EventLoop, timeout: TimeAmount? = nil, budget: QueryCPUBudget? = nil,
    fetch: @escaping (@escaping Completion<Value>) -> Void
  ) {
    self.loop = loop
    self.timeout = timeout
    self.budget = budget
    self.fetch = fetch
  }

  func request(_ completion: @escaping Completion<Value>) {
    guard !isOverdue else { return completion(.failure(.nodeUnresponsive)) }
    next.append(completion)
    scheduleFetch()
  }

  private func scheduleFetch() {
    guard !isBusy, !next.isEmpty else { return }
    isBusy = true
    guard let deadline = budget?.nextStart, deadline > loop.now else { return startFetch() }
    loop.assumeIsolated().scheduleTask(deadline: deadline) { [weak self] in self?.startFetch() ?? ()
    }
  }

  private func startFetch() {
    swap(&current, &next)
    let timer = timeout.map { loop.scheduleTimer(in: $0) { self.timeOut() } }
    let start = budget == nil ? nil : BootClock.threadTime
    fetch { result in
      timer?.cancel()
      self.isOverdue = false
      self.complete(with: result)
      self.isBusy = false
      self.scheduleFetch()
    }
    guard let start else { return }
    let used = Int64(clamping: BootClock.threadTime.nanoseconds - start.nanoseconds)
    budget?.charge(.nanoseconds(used), at: loop.now)
  }

  private func timeOut() {
    isOverdue = true
    (current, next) = (current + next, [])
    complete(with: .failure(.nodeUnresponsive))
  }

  private func complete(with result: Result<Value, ClientError>) {
    let completions = current
    current = []
    for completion in completions { completion(result) }
  }
}

extension ClientError {
  static let nodeUnresponsive = ClientError(
    .timeout, "this node is stalled and did not report its state in time; use another node",
    outcome: .notApplied, retryable: true)
}
