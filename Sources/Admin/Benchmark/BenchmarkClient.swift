internal import KeyValueClient
internal import NIOCore

/// A benchmark client with one connection, which it reopens after a failure. Confined to its event
/// loop.
final class BenchmarkClient {
  enum RequestOutcome: Equatable {
    case done, missing, busy, lost
    case refused(reason: String?)
  }

  private let plan: BenchmarkPlan
  private let loop: any EventLoop
  private let driver: BenchmarkLoadGenerator
  private var connection: Connection?
  /// The index of the current endpoint. It advances after a connection failure.
  private var endpoint = 0
  /// The send time of the in-flight request, or nil if there is none.
  private var sent: NIODeadline?

  init(_ plan: BenchmarkPlan, number: Int, on loop: any EventLoop, driver: BenchmarkLoadGenerator) {
    self.plan = plan
    self.loop = loop
    self.driver = driver
  }

  /// Opens the connection in advance. If that fails, the next `send` retries.
  func connect() -> EventLoopFuture<Void> {
    let target = plan.endpoints[endpoint % plan.endpoints.count]
    let opening = Connection.open(
      target, on: loop, timeout: .seconds(5), encryption: plan.encryption
    ).hop(to: loop)
    opening.assumeIsolated().whenSuccess { self.connection = $0 }
    return opening.map { _ in }
  }

  func close() { connection?.close() }

  /// Closes the connection if the reply is overdue.
  func checkTimeout(at now: NIODeadline) {
    if let sent, now - sent > TimeAmount(plan.timeout) { close() }
  }

  func send(_ request: HTTPRequest, isPut: Bool, due: NIODeadline) {
    if let connection, connection.isOpen {
      return exchange(request, connection, isPut: isPut, due: due)
    }
    reconnect(for: request, isPut: isPut, due: due, attempts: plan.endpoints.count)
  }

  /// A request that has not been sent is lost only if no endpoint accepts a connection.
  private func reconnect(for request: HTTPRequest, isPut: Bool, due: NIODeadline, attempts: Int) {
    let target = plan.endpoints[endpoint % plan.endpoints.count]
    Connection.open(
      target, on: loop, timeout: .milliseconds(500), encryption: plan.encryption
    ).hop(to: loop)
      .assumeIsolated().whenComplete { result in
        switch result {
        case .success(let connection):
          self.connection = connection
          self.exchange(request, connection, isPut: isPut, due: due)
        case .failure:
          self.endpoint += 1
          guard attempts > 1 else { return self.finish(.lost, isPut: isPut, due: due) }
          self.reconnect(for: request, isPut: isPut, due: due, attempts: attempts - 1)
        }
      }
  }

  private func exchange(
    _ request: HTTPRequest, _ connection: Connection, isPut: Bool, due: NIODeadline
  ) {
    sent = .now()
    connection.send(request, timeout: nil)
      .assumeIsolated().whenComplete { result in
        if case .success(let reply) = result, reply.closesConnection { self.connection = nil }
        switch result {
        case .success(let reply) where reply.status < 300:
          self.finish(.done, isPut: isPut, due: due)
        case .success(let reply) where reply.status == 404 && !isPut:
          self.finish(.missing, isPut: isPut, due: due)
        case .success(let reply) where reply.status == 429:
          self.finish(.busy, isPut: isPut, due: due)
        case .success(let reply):
          self.finish(.refused(reason: reply.errorMessage), isPut: isPut, due: due)
        case .failure:
          self.connection = nil
          self.endpoint += 1
          self.finish(.lost, isPut: isPut, due: due)
        }
      }
  }

  private func finish(_ outcome: RequestOutcome, isPut: Bool, due: NIODeadline) {
    sent = nil
    driver.record(outcome, isPut: isPut, due: due)
    switch outcome {
    case .done, .missing: driver.markIdle(self)
    // Back off when the server rejects requests or is unreachable.
    case .busy, .refused, .lost:
      loop.assumeIsolated().scheduleTask(in: .milliseconds(20)) { self.driver.markIdle(self) }
    }
  }
}
