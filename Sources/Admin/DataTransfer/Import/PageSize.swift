/// How many keys the next page of an etcd asks for. etcd limits a page by keys alone, so its bytes
/// can only be estimated from the page before.
struct PageSize {
  private(set) var keys = Limits.firstPageKeys

  /// Aims at `Limits.pageBytes`, and at most doubles: larger values may follow small ones.
  mutating func received(keys count: Int, bytes: Int) {
    let fitting = Limits.pageBytes * count / max(1, bytes)
    keys = max(1, min(fitting, 2 * keys, Limits.pageKeys))
  }

  /// After a page that did not arrive. False: it had one key, so its size was not the cause.
  mutating func shrink() -> Bool {
    guard keys > 1 else { return false }
    keys = max(1, min(keys / 8, Limits.firstPageKeys))
    return true
  }
}
