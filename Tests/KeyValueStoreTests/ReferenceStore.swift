import BinaryCodec
import ClientProtocol

@testable import KeyValueStore

/// A naive reference implementation of the store that keeps every version of every key in one
/// array.
struct ReferenceStore {
  struct KeyVersion: Equatable {
    let key: [UInt8]
    /// The value, or nil for a tombstone.
    let value: [UInt8]?
    let create: UInt64
    let mod: UInt64
    let version: UInt64
    let lease: UInt64
  }

  private(set) var versions: [KeyVersion] = []
  var revision: UInt64 = 1
  private(set) var compacted: UInt64 = 0

  var oldest: UInt64 { max(1, compacted) }

  /// The keys that exist at `revision`, ascending.
  func state(at revision: UInt64) -> [KeyVersion] {
    var newest: [[UInt8]: KeyVersion] = [:]
    for version in versions where version.mod <= revision { newest[version.key] = version }
    return newest.values.filter { $0.value != nil }
      .sorted { $0.key.lexicographicallyPrecedes($1.key) }
  }

  mutating func apply(_ operation: Command.Operation) -> CommandResult {
    let outcome: CommandResult.Outcome
    switch operation {
    case .put(let put):
      outcome = .put(previous: write(put, at: revision + 1))
      revision += 1
    case .delete(let delete):
      let removed = remove(delete.range, at: revision + 1)
      if !removed.isEmpty { revision += 1 }
      outcome = .deleted(
        count: UInt64(removed.count), previous: delete.wantsPrevious ? removed : [])
    case .transaction(let transaction): outcome = apply(transaction)
    case .compact(let to): outcome = compact(to: to.number)
    case .session, .lease, .add, .settle, .putFor, .release, .service, .auth, .raiseRevision,
      .quota:
      fatalError("the model knows keys alone")
    }
    return CommandResult(revision: Revision(revision), outcome: outcome)
  }

  private mutating func compact(to: UInt64) -> CommandResult.Outcome {
    if to > revision { return .refused(.futureRevision(current: Revision(revision))) }
    if to <= compacted { return .refused(.compacted(oldest: Revision(oldest))) }
    compacted = to
    return .compacted
  }

  mutating func write(_ put: Put, at revision: UInt64) -> KeyValue? {
    let old = state(at: revision).first { $0.key == Array(put.key) }
    versions.append(
      KeyVersion(
        key: Array(put.key), value: Array(put.value), create: old?.create ?? revision,
        mod: revision, version: (old?.version ?? 0) + 1, lease: put.lease?.number ?? 0))
    return put.wantsPrevious ? old.map { keyValue($0) } : nil
  }

  mutating func remove(_ range: KeyRange, at revision: UInt64) -> [KeyValue] {
    let removed = state(at: revision).filter { matches(range, $0.key) }
    for version in removed {
      versions.append(
        KeyVersion(key: version.key, value: nil, create: 0, mod: revision, version: 0, lease: 0))
    }
    return removed.map { keyValue($0) }
  }

  func matches(_ range: KeyRange, _ key: [UInt8]) -> Bool {
    switch range.end {
    case .single: key == Array(range.start)
    case .before(let bound):
      !key.lexicographicallyPrecedes(range.start) && key.lexicographicallyPrecedes(bound)
    case .unbounded: !key.lexicographicallyPrecedes(range.start)
    }
  }

  private func keyValue(_ version: KeyVersion, withValue: Bool = true) -> KeyValue {
    KeyValue(
      key: version.key[...], value: withValue ? (version.value ?? [])[...] : [],
      createRevision: Revision(version.create), modRevision: Revision(version.mod),
      version: version.version, lease: version.lease == 0 ? nil : LeaseID(version.lease))
  }
}

// MARK: Reads
extension ReferenceStore {
  func read(_ query: RangeQuery) -> Result<RangeResult, StoreRejection> {
    let requested = query.revision?.number ?? revision
    if requested > revision { return .failure(.futureRevision(current: Revision(revision))) }
    if requested < oldest { return .failure(.compacted(oldest: Revision(oldest))) }
    return .success(page(query, at: requested, newest: revision))
  }

  func page(_ query: RangeQuery, at requested: UInt64, newest: UInt64) -> RangeResult {
    var all = state(at: requested).filter { matches(query.range, $0.key) }
    // Continuation pages at a past revision do not recompute the count.
    let isCounted = query.after == nil || query.content == .countOnly || requested == newest
    let count = isCounted ? UInt64(all.count) : 0
    if query.order == .descending { all.reverse() }
    if let after = query.after {
      all.removeAll { version in
        let isAfterCursor =
          query.order == .ascending
          ? after.lexicographicallyPrecedes(version.key)
          : version.key.lexicographicallyPrecedes(after)
        return !isAfterCursor
      }
    }
    if query.content == .countOnly {
      return RangeResult(items: [], count: count, more: false, readRevision: Revision(requested))
    }
    var items: [KeyValue] = []
    var bytes = 0
    for version in all {
      let item = keyValue(version, withValue: query.content == .keysAndValues)
      let size = item.key.count + item.value.count
      if items.count >= Int(query.limit ?? .max) { break }
      if let maxBytes = query.maxBytes, !items.isEmpty, bytes + size > Int(maxBytes) { break }
      items.append(item)
      bytes += size
    }
    return RangeResult(
      items: items, count: count, more: items.count < all.count, readRevision: Revision(requested))
  }
}
