internal import ClientProtocol
internal import Determinism

/// What a leader at its memory limit still accepts: a few small writes of each user (`FairShare`).
/// Whoever has filled the memory is rejected for the size of its writes, or soon for their number.
struct MemoryReserve: Sendable {
  private var total = 0
  /// By user name. All anonymous clients share the empty one.
  private var used = SortedMap<String, Int>()

  mutating func admit(_ bytes: Int, for caller: Caller?, reserve: Int) -> Bool {
    let (name, cost) = (caller?.name ?? "", bytes + Limits.reserveOverheadBytes)
    let own = used[name] ?? 0
    guard bytes <= Limits.reserveWriteBytes,
      FairShare(limit: 0, reserve: reserve).admits(cost, total: total, own: own)
    else { return false }
    (total, used[name]) = (total + cost, own + cost)
    return true
  }
}
