internal import Determinism
internal import RaftTypes

/// Tracks each user's share of a bounded table. Derived from the table, so it is neither hashed nor
/// stored.
///
/// The total capacity is twice `limit`, and a user's usage may not exceed the remaining free
/// capacity. One user can thus reach `limit` and still leave space for others.
struct UserQuota: Sendable {
  /// From this level on, idempotency keys and quotas are per user.
  static let perUserLevel = FeatureLevel(4)

  let limit: Int
  private(set) var total = 0
  /// Usage by user name. Anonymous usage is stored under the empty name.
  private var used = ChunkedMap<String, Int>()

  init(limit: Int) { self.limit = limit }

  /// The most that all users together can occupy.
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
