internal import LoopEnvironment
package import NIOCore

/// Limits the CPU time that an event loop spends on TLS handshakes between two polls of its
/// sockets, so that established connections go before new ones. Confined to that loop.
///
/// A step runs at once while budget remains, so an idle node adds no delay.
package final class HandshakeScheduler {
  /// How a loop divides its time between handshakes and other work.
  package enum Policy: Sendable {
    /// For an I/O thread: handshakes may use all the time that established connections leave. Any
    /// client can be preferred there, so the preferred steps take turns with the others.
    case spareTime
    /// For the replica thread: handshakes get a fixed share, even if the thread is otherwise idle.
    case fixedShare
  }

  /// The order of service. Finishing a started handshake first keeps its client from timing out
  /// after half of the work is done.
  enum Priority: Int, CaseIterable {
    case preferredStarted, preferredNew, started, new
  }

  /// A connection with input to process.
  protocol Step: AnyObject {
    var isCanceled: Bool { get }
    func run()
  }

  private let loop: any EventLoop
  private let policy: Policy
  private let cpuTime: () -> TimeAmount
  private var queues = Priority.allCases.map { _ in CircularBuffer<any Step>() }
  private var compactionThreshold = Limits.handshakeQueueSlack
  private var budget = Limits.handshakeBudget
  /// The handshake CPU time charged against `budget`. `scheduleRenewal` refunds it after a pause.
  private var spent = TimeAmount.zero
  private var isRunning = false
  private var wasPreferredLast = false
  private var isRenewalScheduled = false

  package convenience init(on loop: any EventLoop, policy: Policy = .spareTime) {
    // Elapsed time would charge handshakes for the time that the thread was preempted.
    self.init(on: loop, policy: policy) { .threadCPUTime }
  }

  init(on loop: any EventLoop, policy: Policy, cpuTime: @escaping () -> TimeAmount) {
    self.loop = loop
    self.policy = policy
    self.cpuTime = cpuTime
  }

  var queuedCount: Int { queues.reduce(0) { $0 + $1.count } }

  func submit(_ step: any Step, _ priority: Priority) {
    queues[priority.rawValue].append(step)
    // Purge the steps of closed connections, which no connection limit bounds.
    if queuedCount > compactionThreshold {
      queues = queues.map { $0.filter { !$0.isCanceled } }
      compactionThreshold = 2 * queuedCount + Limits.handshakeQueueSlack
    }
    runSteps()
  }

  private var nextQueue: Int? {
    let first = policy == .spareTime && wasPreferredLast ? Priority.started.rawValue : 0
    return queues[first...].firstIndex { !$0.isEmpty } ?? queues.firstIndex { !$0.isEmpty }
  }

  private func runSteps() {
    guard !isRunning else { return }
    isRunning = true
    while spent < budget, let index = nextQueue {
      let step = queues[index].removeFirst()
      guard !step.isCanceled else { continue }
      wasPreferredLast = index < Priority.started.rawValue
      let start = cpuTime()
      step.run()
      spent += max(.zero, cpuTime() - start)
    }
    isRunning = false
    if spent > .zero, !isRenewalScheduled { scheduleRenewal() }
  }

  private func scheduleRenewal() {
    isRenewalScheduled = true
    let (charged, start) = (spent, cpuTime())
    let pause = policy == .fixedShare ? charged * Limits.handshakePauseFactor : .zero
    loop.scheduleAfterPoll(in: min(pause, Limits.maxHandshakePause)) { [self] in
      isRenewalScheduled = false
      spent -= charged
      if policy == .spareTime {
        // Thousands of busy connections make an iteration long. A fixed budget would then admit
        // only a few dozen clients per second.
        let otherWork = cpuTime() - start - spent
        let share = TimeAmount.nanoseconds(otherWork.nanoseconds / 2)
        budget = min(max(Limits.handshakeBudget, share), Limits.maxHandshakeBudget)
      }
      runSteps()
    }
  }
}
