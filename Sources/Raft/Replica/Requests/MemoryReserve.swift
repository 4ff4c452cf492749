internal import ClientProtocol
internal import Determinism

/// Lets a leader at its memory limit accept a few small writes from each user (`FairShare`). The
/// user who filled the memory writes too large values, or soon uses up their share.
struct MemoryReserve: Sendable {
  private var total = 0
  /// The bytes accepted from each user. Anonymous clients share the empty name.
  private var used = SortedMap<String, Int>()

  mutating func admit(_ bytes: Int, for caller: Caller?, reserve: Int) -> Bool {
    let (name, cost) = (caller?.name ?? "", bytes + Limits.perWriteOverheadBytes)
    let own = used[name] ?? 0
    guard bytes <= Limits.maxReservedWriteBytes,
      FairShare(limit: 0, reserve: reserve).admits(cost, total: total, own: own)
    else { return false }
    (total, used[name]) = (total + cost, own + cost)
    return true
  }
}
