internal import NIOCore

/// A queue in which users take turns. Each user's items stay in order.
package struct FairQueue<User: Hashable, Item> {
  /// Each user's waiting items. A user without items has no entry.
  private var queues: [User: CircularBuffer<Item>] = [:]
  /// The users that have items, in the order in which they are served.
  private var turns = CircularBuffer<User>()
  package private(set) var count = 0

  package init() {}

  package func count(of user: User) -> Int { queues[user]?.count ?? 0 }

  package mutating func append(_ item: Item, for user: User) {
    if queues[user] == nil { turns.append(user) }
    queues[user, default: []].append(item)
    count += 1
  }

  package mutating func popFirst() -> Item? {
    guard let user = turns.popFirst(), let item = queues[user]?.popFirst() else { return nil }
    if count(of: user) == 0 { queues[user] = nil } else { turns.append(user) }
    count -= 1
    return item
  }
}
