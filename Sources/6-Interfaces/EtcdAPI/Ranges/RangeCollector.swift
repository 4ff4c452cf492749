internal import BinaryCodec
internal import ClientProtocol

/// Builds the result of a range request from the store's pages: filters, then sorts, then limits.
/// Between pages it holds only the items that can still be part of the result.
struct RangeCollector {
  let request: RangeRequest
  private var items: [KeyValue] = []
  /// Whether the limit has dropped an item that passed the filters.
  private var isTruncated = false
  /// The size of the items held, as it counts against a response limit.
  private(set) var bytes = 0

  init(_ request: RangeRequest) { self.request = request }

  /// Whether further pages cannot change the result.
  var isSatisfied: Bool {
    request.isPlain ? remaining == 0 : request.isInKeyOrder && isTruncated
  }

  /// The limit for the next page; nil: none.
  var remaining: UInt32? {
    guard request.isPlain, request.limit > 0 else { return nil }
    return UInt32(clamping: request.limit - Int64(items.count))
  }

  /// - Parameter page: the next items, in the order of the request's query.
  mutating func add(_ page: [KeyValue]) {
    let added = request.isPlain ? page : candidates(in: page)
    bytes += added.responseBytes
    if items.isEmpty { items = added } else { items += added }
    guard !request.isPlain, request.limit > 0, items.count > request.limit else { return }
    items = limited(sorted(items))
    bytes = items.responseBytes
  }

  /// - Parameter count: the keys in the range, before filters and limit.
  func result(count: UInt64, at revision: Revision) -> RangeResult {
    guard !request.isPlain else {
      let more = remaining == 0 && count > items.count
      return RangeResult(items: items, count: count, more: more, readRevision: revision)
    }
    let all = sorted(items)
    return RangeResult(
      items: request.keysOnly ? all.map { $0.with(key: $0.key, value: []) } : all, count: count,
      more: isTruncated, readRevision: revision)
  }

  private mutating func candidates(in page: [KeyValue]) -> [KeyValue] {
    var kept = page.filter {
      request.modRevisions.admits($0.modRevision)
        && request.createRevisions.admits($0.createRevision)
    }
    guard request.limit > 0 || kept.count < page.count else { return kept }
    if request.limit > 0 { kept = limited(sorted(kept)) }
    // The items of a page share one buffer, which a single survivor would keep alive.
    return kept.map { $0.with(key: Array($0.key)[...], value: Array($0.value)[...]) }
  }

  private mutating func limited(_ items: [KeyValue]) -> [KeyValue] {
    guard items.count > request.limit else { return items }
    isTruncated = true
    return Array(items.prefix(Int(request.limit)))
  }

  /// The sort is stable, so ties stay in key order however the range was split into pages.
  private func sorted(_ items: [KeyValue]) -> [KeyValue] {
    func sorted(by precedes: (KeyValue, KeyValue) -> Bool) -> [KeyValue] {
      request.isDescending ? items.sorted { precedes($1, $0) } : items.sorted(by: precedes)
    }
    return switch RangeRequest.Target(rawValue: request.target) {
    case .key, nil: items
    case .version: sorted { $0.version < $1.version }
    case .create: sorted { $0.createRevision < $1.createRevision }
    case .mod: sorted { $0.modRevision < $1.modRevision }
    case .value: sorted { $0.value.lexicographicallyPrecedes($1.value) }
    }
  }
}

extension [KeyValue] {
  /// An upper bound of their size in a response.
  var responseBytes: Int { reduce(0) { $0 + $1.key.count + $1.value.count + Limits.itemOverhead } }
}

extension KeyValue {
  fileprivate func with(key: Bytes, value: Bytes) -> KeyValue {
    KeyValue(
      key: key, value: value, createRevision: createRevision, modRevision: modRevision,
      version: version, lease: lease)
  }
}
