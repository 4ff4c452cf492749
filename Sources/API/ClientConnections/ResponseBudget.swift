internal import NIOCore
internal import Synchronization

/// A node-wide limit on responses that clients have not read yet (decision 84).
///
/// The budget holds twice its limit, and each user may hold as much as stays free. So one user can
/// fill the limit, the next half as much, and so on. Each user has a queue of their own.
package final class ResponseBudget: Sendable {
  typealias User = ObjectIdentifier

  private struct State {
    var limit: Int
    var total = 0
    var held: [User: Int] = [:]
    /// Each user's tickets in order of arrival, including withdrawn ones. No queue is empty.
    var queues: [User: CircularBuffer<Int>] = [:]
    var waiters: [Int: (bytes: Int, wake: @Sendable (Int) -> Void)] = [:]
    var lastTicket = 0

    /// - Parameter skipsQueue: Allows a quarter more, because waiting responses fill the limit.
    func fits(_ bytes: Int, for user: User, skipsQueue: Bool = false) -> Bool {
      let (own, extra) = (held[user] ?? 0, skipsQueue ? limit / 2 : 0)
      let isLight = own < limit / Limits.lightUserDivisor
      return total < 2 * limit && (isLight || own + total + 2 * bytes <= 2 * limit + extra)
    }

    mutating func add(_ bytes: Int, for user: User) {
      let own = (held[user] ?? 0) + bytes
      (total, held[user]) = (total + bytes, own == 0 ? nil : own)
    }

    mutating func grantWaiters() -> [@Sendable () -> Void] {
      var granted: [@Sendable () -> Void] = []
      for user in Array(queues.keys) {
        while let ticket = queues[user]?.first {
          if let waiter = waiters[ticket] {
            guard fits(waiter.bytes, for: user) else { break }
            add(waiter.bytes, for: user)
            waiters[ticket] = nil
            granted.append { waiter.wake(ticket) }
          }
          queues[user]?.removeFirst()
        }
        if queues[user]?.isEmpty == true { queues[user] = nil }
      }
      return granted
    }
  }

  private let state: Mutex<State>

  package init(limit: Int) { state = Mutex(State(limit: limit)) }

  package func resize(to limit: Int) { update { $0.limit = limit } }

  package var used: Int { state.withLock { $0.total } }

  /// Whether a response waits for memory that `account` holds.
  package func isContended(_ account: ClientAccount) -> Bool {
    state.withLock { $0.queues[User(account)] != nil || $0.total >= 2 * $0.limit }
  }

  /// What a response counts as. It is capped, so that one huge response leaves room for others.
  func weight(of bytes: Int) -> Int { state.withLock { min(bytes, $0.limit / 4 * 3) } }

  func tryAdd(_ bytes: Int, for user: User, skipsQueue: Bool) -> Bool {
    state.withLock {
      guard skipsQueue || $0.queues[user] == nil, $0.fits(bytes, for: user, skipsQueue: skipsQueue)
      else { return false }
      $0.add(bytes, for: user)
      return true
    }
  }

  func add(_ bytes: Int, for user: User) { update { $0.add(bytes, for: user) } }

  /// Returns a ticket, and passes it to `wake`, on any thread, once `bytes` have been added.
  func enqueue(_ bytes: Int, for user: User, _ wake: @escaping @Sendable (Int) -> Void) -> Int {
    update {
      $0.lastTicket += 1
      $0.waiters[$0.lastTicket] = (bytes, wake)
      $0.queues[user, default: []].append($0.lastTicket)
      return $0.lastTicket
    }
  }

  /// Withdraws `ticket` if it still waits, and otherwise subtracts `bytes`.
  func release(_ bytes: Int, for user: User, ticket: Int) {
    update { if $0.waiters.removeValue(forKey: ticket) == nil { $0.add(-bytes, for: user) } }
  }

  private func update<Value: Sendable>(_ change: @Sendable (inout State) -> Value) -> Value {
    let (value, granted) = state.withLock { (change(&$0), $0.grantWaiters()) }
    for wake in granted { wake() }
    return value
  }
}
