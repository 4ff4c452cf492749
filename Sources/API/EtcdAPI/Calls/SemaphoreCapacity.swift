internal import ClientProtocol
internal import Synchronization

/// The capacity of a `WeightedSemaphore`, which semaphores on several event loops may share.
///
/// No lock is taken while nobody waits. A waiter sets `isContended` and then reads `taken`; a
/// release writes `taken` and then reads `isContended`. Sequential consistency guarantees that one
/// of them sees the other's write, so no wakeup is lost.
final class SemaphoreCapacity: Sendable {
  struct Waiter: Sendable {
    let id: ObjectIdentifier
    let weight: Int
    /// Called on any thread, after `weight` has been taken for the waiter.
    let wake: @Sendable () -> Void
  }

  private let limit: Atomic<Int>
  private let taken = Atomic(0)
  /// Counted apart from `taken`, so that light users neither wait for the queue nor starve it.
  private let takenFromReserve = Atomic(0)
  private let isContended = Atomic(false)
  /// In order of arrival, at most one per semaphore.
  private let waiters = Mutex<[Waiter]>([])

  init(_ limit: Int) { self.limit = Atomic(limit) }

  func resize(to limit: Int) {
    self.limit.store(limit, ordering: .relaxed)
    release(0)
  }

  private var share: FairShare { FairShare(limit: limit.load(ordering: .relaxed)) }
  var used: Int { taken.load(ordering: .sequentiallyConsistent) }
  var hasWaiters: Bool { isContended.load(ordering: .sequentiallyConsistent) }

  /// Takes `weight` if it fits and nobody is waiting.
  func tryTake(_ weight: Int) -> Bool { !hasWaiters && takeIfFree(weight) }

  func release(_ weight: Int) {
    taken.subtract(weight, ordering: .sequentiallyConsistent)
    if hasWaiters { updateWaiters { _ in } }
  }

  /// Takes `weight` from the reserve, if `FairShare` allows that for a user who holds `own`. A job
  /// heavier than the user's allowance is admitted only while the reserve is unused.
  func tryTakeReserve(_ weight: Int, own: Int, isUrgent: Bool) -> Bool {
    let allowed = share.reserve(forUserWith: own, isUrgent: isUrgent)
    guard allowed > 0, weight <= share.limit else { return false }
    let (before, after) = takenFromReserve.add(weight, ordering: .relaxed)
    if before == 0 || after <= allowed { return true }
    releaseReserve(weight)
    return false
  }

  func releaseReserve(_ weight: Int) { takenFromReserve.subtract(weight, ordering: .relaxed) }

  func enqueue(_ waiter: Waiter) { updateWaiters { $0.append(waiter) } }

  /// Removes a waiter. If its weight has already been taken, it is still woken.
  func withdraw(_ id: ObjectIdentifier) { updateWaiters { $0.removeAll { $0.id == id } } }

  private func takeIfFree(_ weight: Int) -> Bool {
    var current = used
    while current == 0 || current + weight <= share.limit {
      let result = taken.compareExchange(
        expected: current, desired: current + weight, ordering: .sequentiallyConsistent)
      if result.exchanged { return true }
      current = result.original
    }
    return false
  }

  /// Changes the queue, and then wakes the waiters at its front whose weight fits.
  private func updateWaiters(_ change: @Sendable (inout [Waiter]) -> Void) {
    let granted = waiters.withLock { waiters in
      change(&waiters)
      isContended.store(true, ordering: .sequentiallyConsistent)
      var granted: [Waiter] = []
      while let first = waiters.first, takeIfFree(first.weight) {
        granted.append(waiters.removeFirst())
      }
      isContended.store(!waiters.isEmpty, ordering: .sequentiallyConsistent)
      return granted
    }
    for waiter in granted { waiter.wake() }
  }
}
