internal import BinaryCodec
package import ClientProtocol
internal import RaftTypes

extension Store {
  package var quotas: [QuotaUsage] { contents.quotas.usage }

  mutating func execute(_ quota: Quota) -> CommandResult {
    var stored = QuotaTable.Amount()
    if !quota.isUnlimited, !contents.quotas.contains(quota.prefix) {
      guard contents.quotas.itemCount < Limits.quotas else {
        return result(.refused(.tooManyQuotas(limit: UInt64(Limits.quotas))))
      }
      stored = amount(under: quota.prefix)
    }
    contents.quotas.set(quota, stored: stored)
    return result(.quotaChanged)
  }

  /// The bytes and keys stored under `prefix`. Takes time proportional to the store's history.
  private func amount(under prefix: Bytes) -> QuotaTable.Amount {
    KeyRange.prefix(prefix).withBounds { bounds in
      let live = contents.live.stats(in: bounds)
      let deleted = contents.deletions.reduce(0) { $0 + $1.keys.stats(in: bounds).bytes }
      return QuotaTable.Amount(
        bytes: live.bytes + deleted + garbage.bytes(in: bounds), keys: live.records)
    }
  }
}

/// Adds up the puts of one command, to check them against the quotas before any is applied.
///
/// Deletions in the same command earn no credit: they free no space before compaction.
struct QuotaCheck {
  private let user: String?
  private var added: [(index: Int, amount: QuotaTable.Amount)] = []

  init(for user: String?) { self.user = user }

  mutating func add(_ key: Bytes, valueBytes: Int, to state: StoreView) throws(StoreRejection) {
    try state.checkQuotas(key, valueBytes: valueBytes, for: user) { index, amount in
      let slot = added.firstIndex { $0.index == index } ?? added.count
      if slot == added.count { added.append((index, QuotaTable.Amount())) }
      added[slot].amount.bytes += amount.bytes
      added[slot].amount.keys += amount.keys
      return added[slot].amount
    }
  }
}

extension StoreView {
  /// The rejection of a command with a single put, if it would exceed a quota.
  @inline(__always)
  func quotaRejection(
    _ key: @autoclosure () -> Bytes, valueBytes: @autoclosure () -> Int, for user: String?
  ) -> StoreRejection? {
    guard !quotas.isEmpty else { return nil }
    do throws(StoreRejection) {
      try checkQuotas(key(), valueBytes: valueBytes(), for: user) { $1 }
      return nil
    } catch {
      return error
    }
  }

  /// No quota rejects the restart lock for a user who could remove that quota.
  private func isExemptFromQuotas(_ key: Bytes, for user: String?) -> Bool {
    level >= .restartLockBeyondQuotas && key.starts(with: Self.restartQueue)
      && (!auth.isEnabled || user == AuthChange.root)
  }

  private static let restartQueue = Array("\(Quota.restartLock)/".utf8)[...]

  /// - Parameter total: Returns what the command adds to a quota, up to and including this put.
  func checkQuotas(
    _ key: Bytes, valueBytes: Int, for user: String?,
    total: (Int, QuotaTable.Amount) -> QuotaTable.Amount
  ) throws(StoreRejection) {
    var index = key.withUnsafeBytes { quotas.innermost(over: $0) }
    if index >= 0, isExemptFromQuotas(key, for: user) { return }
    while index >= 0 {
      let (used, limit) = (quotas.used[index], quotas.limit(of: index))
      // Look up whether the key is new only if one command could reach the quota's key limit.
      let isNew =
        limit.keys - used.keys < Int(Limits.writesPerTransaction)
        && key.withUnsafeBytes { live.find(KeyPosition($0)) == nil }
      let added = total(index, .init(bytes: key.count + valueBytes, keys: isNew ? 1 : 0))
      if isNew, used.keys + added.keys > limit.keys {
        throw .quotaExceeded(Quota(prefix: quotas.quotas[index].prefix, keys: UInt64(limit.keys)))
      }
      if used.bytes + added.bytes > limit.bytes {
        throw .quotaExceeded(Quota(prefix: quotas.quotas[index].prefix, size: UInt64(limit.bytes)))
      }
      index = quotas.parent(of: index)
    }
  }
}

extension AccessControlledView {
  /// The quotas on prefixes that `caller` may read.
  package func quotas(for caller: Caller?) throws(StoreRejection) -> [QuotaUsage] {
    let view = try open(for: caller, reading: .ranges([]))
    guard let authorizer = try view.authorizer(for: caller) else { return view.quotas.usage }
    return view.quotas.usage.filter { (try? authorizer.checkRead(.prefix($0.quota.prefix))) != nil }
  }
}
