/// The number of keys to request in the next page from etcd. etcd limits pages only by key count,
/// so the byte size is estimated from the previous page.
struct AdaptivePageSize {
  private(set) var keys = Limits.firstPageKeys

  /// Adjusts the key count so that the next page is about `Limits.pageBytes` in size. The count at
  /// most doubles per page, because later values may be much larger.
  mutating func received(keys count: Int, bytes: Int) {
    let fitting = Limits.pageBytes * count / max(1, bytes)
    keys = max(1, min(fitting, 2 * keys, Limits.pageKeys))
  }

  /// Reduces the size after a failed request. Returns false if the page already had only one key.
  mutating func shrink() -> Bool {
    guard keys > 1 else { return false }
    keys = max(1, min(keys / 8, Limits.firstPageKeys))
    return true
  }
}
