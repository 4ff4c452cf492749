internal import NIOConcurrencyHelpers

/// A thread that takes all waiting jobs at once. While it works, the next group collects by itself,
/// without a timer.
///
/// It sleeps on the lock of its queue, so handing it a job takes one system call when it sleeps,
/// and none when it works. It lives until `stop`.
///
/// Unchecked: `lock` guards what varies.
final class Worker<Job: Sendable>: @unchecked Sendable {
  /// Its value: whether there is something to do.
  private let lock = ConditionLock(value: false)
  private var jobs: [Job] = []
  /// Set once nothing more is taken; called when what was taken is done.
  private var whenDone: (@Sendable () -> Void)?

  /// - Parameters:
  ///   - name: the thread's, at most 15 bytes.
  ///   - perform: does a group of jobs, in order, on the worker's thread.
  init(_ name: String, _ perform: @escaping @Sendable ([Job], Worker) -> Void) {
    let group = WorkerGroup.current
    group?.add(self)
    OwnThread.start(name) {
      self.run(perform)
      group?.remove(self)
    }
  }

  /// Adds jobs behind those that wait; after `stop` they are dropped.
  func submit(_ jobs: [Job]) {
    change {
      guard whenDone == nil else { return }
      self.jobs.append(contentsOf: jobs)
    }
  }

  /// Takes the jobs that arrived since the present group was taken.
  func takeArrived() -> [Job] {
    change {
      defer { jobs = [] }
      return jobs
    }
  }

  /// Ends the thread once it has done what it was given; then `done` is called, there.
  func stop(_ done: @escaping @Sendable () -> Void = {}) {
    change {
      if whenDone == nil { whenDone = done }
    }
  }

  /// Whether `stop` was called; work that waits for something must end then.
  var isStopping: Bool { change { whenDone != nil } }

  // Wakes the thread when it sleeps and `body` left it something to do.
  private func change<Result>(_ body: () -> Result) -> Result {
    lock.lock()
    defer { lock.unlock(withValue: !jobs.isEmpty || whenDone != nil) }
    return body()
  }

  private func run(_ perform: ([Job], Worker) -> Void) {
    while true {
      lock.lock(whenValue: true)
      let group = jobs
      jobs = []
      let done = group.isEmpty ? whenDone : nil
      // The closure may hold the worker's owner, which would then never be freed.
      if done != nil { whenDone = {} }
      lock.unlock(withValue: whenDone != nil)
      if let done { return done() }
      if !group.isEmpty { perform(group, self) }
    }
  }
}
