internal import Determinism
internal import RaftTypes

/// Tracks each user's share of a bounded resource, such as leases or idempotency keys. Usage is
/// recomputed on restore, so it is not part of snapshots or the state hash.
///
/// The total capacity is twice `limit`, and a user's usage may not exceed the remaining free
/// capacity. One user can thus reach `limit` and still leave space for others.
struct UserQuota: Sendable {
  /// The first feature level at which idempotency keys and quotas are tracked per user.
  static let perUserLevel = FeatureLevel(4)

  let limit: Int
  private(set) var total = 0
  /// Usage by user name. Anonymous usage is stored under the empty name.
  private var used = ChunkedMap<String, Int>()

  init(limit: Int) { self.limit = limit }

  /// The maximum combined usage of all users.
  var capacity: Int { 2 * limit }

  func admits(_ amount: Int, for user: String?, at level: FeatureLevel) -> Bool {
    let own = level >= Self.perUserLevel ? used[user ?? ""] ?? 0 : total
    return own + amount <= capacity - (total + amount)
  }

  /// - Parameter amount: the change in usage, negative when space is freed.
  mutating func add(_ amount: Int, for user: String?) {
    total += amount
    let own = (used[user ?? ""] ?? 0) + amount
    if own == 0 { used.remove(user ?? "") } else { used[user ?? ""] = own }
  }
}
