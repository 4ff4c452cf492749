internal import Determinism
internal import RaftTypes

/// How much of a bounded table each user occupies. It is derived from the table, and so neither
/// hashed nor stored.
///
/// A user may grow while they occupy less than is free of twice the limit. One user can thus reach
/// the limit, and still leaves room for the others.
struct Quota: Sendable {
  /// From this level on, idempotency keys and quotas are per user.
  static let perUser = Level(4)

  let limit: Int
  private(set) var total = 0
  /// What nobody owns counts under the empty name.
  private var used = ChunkedMap<String, Int>()

  init(limit: Int) { self.limit = limit }

  /// The most that all users together can occupy.
  var capacity: Int { 2 * limit }

  func admits(_ amount: Int, for user: String?, at level: Level) -> Bool {
    let own = level >= Self.perUser ? used[user ?? ""] ?? 0 : total
    return own + amount <= capacity - (total + amount)
  }

  /// - Parameter amount: negative for what is freed.
  mutating func add(_ amount: Int, for user: String?) {
    total += amount
    let own = (used[user ?? ""] ?? 0) + amount
    if own == 0 { used.remove(user ?? "") } else { used[user ?? ""] = own }
  }
}
