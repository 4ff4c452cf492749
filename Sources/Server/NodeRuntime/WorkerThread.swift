internal import NIOConcurrencyHelpers
internal import ProcessSupport

/// A thread that processes its queue in batches. Jobs that arrive during one batch form the next,
/// so no timer is needed.
///
/// Submitting costs one system call if the thread is asleep and none if it is busy. The thread runs
/// until `stop`.
///
/// Unchecked `Sendable`: `lock` protects all mutable state.
final class WorkerThread<Job: Sendable>: @unchecked Sendable {
  /// The condition is true while there are jobs or a stop is pending.
  private let lock = ConditionLock(value: false)
  private var jobs: [Job] = []
  /// Set by `stop`, and called once the queue is drained.
  private var whenDone: (@Sendable () -> Void)?

  /// - Parameters:
  ///   - name: The thread name, at most 15 bytes.
  ///   - mayHang: Whether the jobs use files outside the data directory, and nothing in it.
  ///   - perform: Runs a batch of jobs in order on the worker thread.
  init(
    _ name: String, mayHang: Bool = false,
    _ perform: @escaping @Sendable ([Job], WorkerThread) -> Void
  ) {
    let group = WorkerThreadGroup.current
    group?.add(self, mayHang: mayHang)
    let code = DedicatedThread.start(name) {
      self.run(perform)
      group?.remove(ObjectIdentifier(self))
    }
    precondition(code == 0, "pthread_create for \(name): errno \(code)")
  }

  /// Appends jobs to the queue. They are dropped after `stop`.
  func submit(_ jobs: [Job]) {
    withLock {
      guard whenDone == nil else { return }
      self.jobs.append(contentsOf: jobs)
    }
  }

  /// Dequeues the jobs that arrived during the current batch.
  func takePending() -> [Job] {
    withLock {
      defer { jobs = [] }
      return jobs
    }
  }

  /// Stops the thread once its queue is drained, then calls `done` on that thread.
  func stop(_ done: @escaping @Sendable () -> Void = {}) {
    withLock {
      if whenDone == nil { whenDone = done }
    }
  }

  /// Whether `stop` was called. Blocking jobs must check this and return.
  var isStopping: Bool { withLock { whenDone != nil } }

  // Runs `body` under the lock, then wakes the thread if there is work.
  private func withLock<Result>(_ body: () -> Result) -> Result {
    lock.lock()
    defer { lock.unlock(withValue: !jobs.isEmpty || whenDone != nil) }
    return body()
  }

  private func run(_ perform: ([Job], WorkerThread) -> Void) {
    while true {
      lock.lock(whenValue: true)
      let batch = jobs
      jobs = []
      let done = batch.isEmpty ? whenDone : nil
      // Replace the stored completion closure to break a retain cycle: it may capture the object
      // that owns this worker.
      if done != nil { whenDone = {} }
      lock.unlock(withValue: whenDone != nil)
      if let done { return done() }
      if !batch.isEmpty { perform(batch, self) }
    }
  }
}
