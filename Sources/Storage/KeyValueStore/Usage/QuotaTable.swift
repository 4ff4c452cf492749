internal import BinaryCodec
internal import ClientProtocol

/// The quotas, and what is stored under each one's prefix. Prefixes may be nested.
struct QuotaTable: ReplicatedMetadataTable {
  struct Amount: Equatable, Sendable {
    /// The keys and values of all retained versions and tombstones.
    var bytes = 0
    var keys = 0
  }

  /// The part of a quota that a lookup reads. It holds no references, so a lookup retains nothing.
  private struct Link {
    /// The prefix, in `prefixBytes`.
    let range: Range<Int>
    /// The index of the closest enclosing quota, or -1 if there is none.
    let parent: Int
    /// The enforced limits.
    let limit: Amount
  }

  static let name = SnapshotTableTag.quotas
  static let version: UInt8 = 1

  /// Sorted by prefix. `used` and `links` are parallel to it.
  private(set) var quotas: [Quota] = []
  private(set) var used: [Amount] = []
  private var links: [Link] = []
  private var prefixBytes: [UInt8] = []
  /// The length of the prefix that all quotas share. `heads` has each quota's next eight bytes as
  /// an integer, which decides most comparisons in a search.
  private var sharedPrefixLength = 0
  private var heads: [UInt64] = []
  private var definitionHash: UInt64 = 0

  var isEmpty: Bool { links.isEmpty }
  var itemCount: Int { quotas.count }

  var usage: [QuotaUsage] {
    zip(quotas, used).map { QuotaUsage($0, size: UInt64($1.bytes), keys: UInt64($1.keys)) }
  }

  // MARK: Definitions

  private func position(of prefix: Bytes) -> Int {
    quotas.prefixCount { $0.prefix.lexicographicallyPrecedes(prefix) }
  }

  func contains(_ prefix: Bytes) -> Bool {
    quotas.dropFirst(position(of: prefix)).first?.prefix == prefix
  }

  /// - Parameter stored: What is stored under the prefix. Needed only for a new quota.
  mutating func set(_ quota: Quota, stored: Amount) {
    let index = position(of: quota.prefix)
    switch (contains(quota.prefix), quota.isUnlimited) {
    case (true, false): quotas[index] = quota
    case (true, true): _ = (quotas.remove(at: index), used.remove(at: index))
    case (false, false):
      quotas.insert(quota, at: index)
      used.insert(stored, at: index)
    case (false, true): return
    }
    reindex()
  }

  mutating func reindex() {
    (links, prefixBytes) = ([], [])
    for quota in quotas {
      var parent = links.count - 1
      while parent >= 0, !quota.prefix.starts(with: quotas[parent].prefix) {
        parent = links[parent].parent
      }
      func enforced(_ limit: UInt64?) -> Int {
        quota.warnsOnly ? .max : Int(clamping: limit ?? .max)
      }
      let start = prefixBytes.count
      prefixBytes += quota.prefix
      links.append(
        Link(
          range: start..<prefixBytes.count, parent: parent,
          limit: Amount(bytes: enforced(quota.size), keys: enforced(quota.keys))))
    }
    let (first, last) = (quotas.first?.prefix ?? [], quotas.last?.prefix ?? [])
    sharedPrefixLength = zip(first, last).prefix { $0 == $1 }.count
    heads = quotas.map { quota in quota.prefix.withUnsafeBytes { head(of: $0) } }
    definitionHash = StateHash.of(seed: 12) { for quota in quotas { quota.write(to: &$0) } }
  }

  // MARK: Accounting

  /// The index of the quota with the longest prefix of `key`, or -1. `parent(of:)` leads to the
  /// other quotas that apply.
  func innermost(over key: UnsafeRawBufferPointer) -> Int {
    prefixBytes.withUnsafeBytes { bytes in
      func prefix(_ index: Int) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(rebasing: bytes[links[index].range])
      }
      // Find the last quota that sorts at or before the key. Every matching quota is that one or an
      // ancestor of it. A key without the shared prefix may land anywhere, but then matches none.
      let wanted = head(of: key)
      var index = heads.withUnsafeBufferPointer { heads in
        heads.indices.prefixCount {
          heads[$0] < wanted || (heads[$0] == wanted && KeyOrder.compare(prefix($0), key) <= 0)
        } - 1
      }
      while index >= 0 {
        let start = UnsafeRawBufferPointer(rebasing: key.prefix(links[index].range.count))
        if KeyOrder.compare(prefix(index), start) == 0 { break }
        index = links[index].parent
      }
      return index
    }
  }

  private func head(of key: UnsafeRawBufferPointer) -> UInt64 {
    let rest = key.dropFirst(sharedPrefixLength).prefix(8)
    return rest.reduce(0) { $0 << 8 | UInt64($1) } << (8 * (8 - rest.count))
  }

  func parent(of index: Int) -> Int { links[index].parent }

  func limit(of index: Int) -> Amount { links[index].limit }

  @inline(__always)
  mutating func add(bytes: Int, keys: Int = 0, at key: @autoclosure () -> UnsafeRawBufferPointer) {
    if !isEmpty { add(Amount(bytes: bytes, keys: keys), over: key()) }
  }

  private mutating func add(_ amount: Amount, over key: UnsafeRawBufferPointer) {
    var index = innermost(over: key)
    while index >= 0 {
      used[index].bytes += amount.bytes
      used[index].keys += amount.keys
      index = links[index].parent
    }
  }

  /// Accounts for a range deletion, whose keys become history.
  mutating func subtractKeys(of deleted: KeyValueBTree) {
    for index in quotas.indices {
      used[index].keys -= KeyRange.prefix(quotas[index].prefix).withBounds { deleted.count(in: $0) }
    }
  }

  // MARK: Snapshots

  var stateHash: UInt64 {
    var hash = StateHash(seed: definitionHash)
    for amount in used {
      hash.combine(UInt64(amount.bytes))
      hash.combine(UInt64(amount.keys))
    }
    return hash.value
  }

  /// An item is `quota | used bytes u64 | used keys u64`.
  func forEachItem(_ body: ((inout ByteWriter) -> Void) -> Void) {
    for (quota, amount) in zip(quotas, used) {
      body { writer in
        quota.write(to: &writer)
        writer.write(UInt64(amount.bytes))
        writer.write(UInt64(amount.keys))
      }
    }
  }

  /// `reindex` must follow the last item.
  mutating func restoreItem(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let quota = try Quota(from: &reader)
    let (bytes, keys) = (try reader.readUInt64(), try reader.readUInt64())
    guard quotas.last?.prefix.lexicographicallyPrecedes(quota.prefix) ?? true, !quota.isUnlimited,
      quotas.count < Limits.quotas, max(bytes, keys) < 1 << 60
    else { throw .inconsistent("a quota is invalid or out of order") }
    quotas.append(quota)
    used.append(Amount(bytes: Int(bytes), keys: Int(keys)))
  }
}
