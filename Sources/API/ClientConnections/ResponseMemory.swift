package import NIOCore
internal import Synchronization

/// The part of a `ResponseBudget` that one response holds or waits for. It is confined to an event
/// loop, and its owner must release it.
package final class ResponseMemory {
  private let budget: ResponseBudget
  private let account: ClientAccount
  /// The size of the largest response that the reservation covers.
  package private(set) var bytes = 0
  private var weight = 0 {
    didSet { account.add(weight - oldValue, to: .responseBytes) }
  }
  private var waiting: (ticket: Int, weight: Int, start: () -> Void)?

  package init(_ budget: ResponseBudget, _ account: ClientAccount) {
    (self.budget, self.account) = (budget, account)
  }

  private var user: ResponseBudget.User { ObjectIdentifier(account) }

  /// Grows the reservation to `size`, if there is room.
  /// - Parameter skipsQueue: Whether to overtake the user's responses that wait for room.
  package func tryReserve(_ size: Int, skipsQueue: Bool = false) -> Bool {
    guard size > bytes else { return true }
    let next = budget.weight(of: size)
    guard budget.tryAdd(next - weight, for: user, skipsQueue: skipsQueue) else { return false }
    (bytes, weight) = (size, next)
    return true
  }

  /// Like `tryReserve`, for a response that cannot wait, and is rejected if there is no room.
  package func require(_ size: Int) -> Bool {
    if tryReserve(size, skipsQueue: true) { return true }
    account.denied.withLock { $0 = .responseBytes }
    return false
  }

  /// Grows the reservation beyond the limit, for the rest of a response that was admitted.
  package func grow(to size: Int) {
    guard size > bytes else { return }
    let next = budget.weight(of: size)
    budget.add(next - weight, for: user)
    (bytes, weight) = (size, next)
  }

  /// Runs `start` once `size` is reserved, possibly before this method returns. An earlier
  /// reservation is released, because two responses that hold memory and wait could deadlock.
  package func reserve(_ size: Int, on loop: any EventLoop, _ start: @escaping () -> Void) {
    release()
    if tryReserve(size) { return start() }
    let (next, bound) = (budget.weight(of: size), NIOLoopBound(self, eventLoop: loop))
    let ticket = budget.enqueue(next, for: user) { ticket in
      loop.execute { bound.value.wake(ticket, size) }
    }
    waiting = (ticket, next, start)
  }

  private func wake(_ ticket: Int, _ size: Int) {
    // The wait may have been canceled while its wakeup was in flight.
    guard waiting?.ticket == ticket, let granted = waiting.take() else { return }
    (bytes, weight) = (size, granted.weight)
    granted.start()
  }

  /// Releases the reservation, or cancels the wait for it.
  package func release() {
    if let wait = waiting.take() { budget.release(wait.weight, for: user, ticket: wait.ticket) }
    if weight > 0 { budget.add(-weight, for: user) }
    if bytes > 0 { (bytes, weight) = (0, 0) }
  }
}
