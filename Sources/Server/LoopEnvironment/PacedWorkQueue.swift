internal import NIOCore

/// Runs work in FIFO order, and lets the event loop serve its sockets after each batch.
package final class PacedWorkQueue {
  private let batchSize: Int
  private let scheduler: BatchScheduler
  private var waiting = CircularBuffer<() -> Void>()
  private var budget: Int
  private var isScheduled = false

  package init(batchSize: Int, _ scheduler: BatchScheduler) {
    (self.batchSize, self.scheduler, budget) = (batchSize, scheduler, batchSize)
  }

  /// Runs `work` before returning, unless the current batch is full.
  package func submit(_ work: @escaping () -> Void) {
    waiting.append(work)
    run()
  }

  package func beginBatch() {
    budget = batchSize
    run()
  }

  private func run() {
    while budget > 0, let work = waiting.popFirst() {
      budget -= 1
      work()
    }
    guard budget == 0, !isScheduled else { return }
    isScheduled = true
    scheduler.schedule {
      self.isScheduled = false
      self.beginBatch()
    }
  }
}
