import NIOCore
import NIOEmbedded

@testable import Certificates

/// A scheduler whose CPU clock advances only by the stated cost of each step.
final class SchedulerHarness {
  final class Step: HandshakeScheduler.Step {
    var isCanceled = false
    private let body: () -> Void

    init(_ body: @escaping () -> Void) { self.body = body }
    func run() { body() }
  }

  let loop = EmbeddedEventLoop()
  var cpuTime = TimeAmount.zero
  private(set) var finished: [Int] = []
  private let policy: HandshakeScheduler.Policy
  private(set) lazy var scheduler = HandshakeScheduler(on: loop, policy: policy) { [weak self] in
    self?.cpuTime ?? .zero
  }

  init(_ policy: HandshakeScheduler.Policy = .spareTime) { self.policy = policy }

  deinit { settle() }

  /// Submits a step that costs 1 ms.
  @discardableResult
  func submit(_ number: Int, _ priority: HandshakeScheduler.Priority = .new) -> Step {
    let step = Step { [weak self] in
      self?.cpuTime += .milliseconds(1)
      self?.finished.append(number)
    }
    scheduler.submit(step, priority)
    return step
  }

  func exhaust() { scheduler.submit(Step { self.cpuTime += Limits.handshakeBudget }, .new) }
  func iterate() { loop.advanceTime(by: .microseconds(100)) }
  func settle() { loop.advanceTime(by: .seconds(1)) }
}
