internal import ClientProtocol

extension RangeRequest {
  enum SortTarget: Int { case key, version, create, mod, value }

  /// Whether the store's range query can serve this request directly, with no filtering or sorting
  /// afterward.
  var isPlain: Bool { isInKeyOrder && modRevisions.isUnbounded && createRevisions.isUnbounded }

  var isInKeyOrder: Bool { target == SortTarget.key.rawValue }
  var isDescending: Bool { order == 2 }

  var consistency: Consistency { isSerializable ? .stale : .linearizable }

  /// Filters, sorts and limits the first page of `query()`. Returns nil if the result depends on
  /// keys beyond that page.
  func result(from page: RangeResult) -> RangeResult? {
    if isPlain { return !page.more || limit > 0 && page.items.count == limit ? page : nil }
    var collector = RangeResultCollector<KeyValue>(self)
    for item in page.items where !collector.isSatisfied { collector.add(item) }
    guard !page.more || collector.isSatisfied else { return nil }
    let (items, more) = collector.finish()
    // Drop values that were read only for sorting.
    let resultItems = items.map {
      KeyValue(
        key: $0.key, value: keysOnly ? [] : $0.value, createRevision: $0.createRevision,
        modRevision: $0.modRevision, version: $0.version, lease: $0.lease)
    }
    return RangeResult(
      items: resultItems, count: page.count, more: more, readRevision: page.readRevision)
  }

  /// Validates the etcd range request and converts it to a store query.
  func query() throws(GRPCStatus) -> RangeQuery {
    let range = try span.range()
    guard SortTarget(rawValue: target) != nil, 0...2 ~= order else { throw .badSort }
    let needsValues = !keysOnly || target == SortTarget.value.rawValue
    return RangeQuery(
      range: range, revision: revision > 0 ? Revision(UInt64(revision)) : nil,
      order: isInKeyOrder && isDescending ? .descending : .ascending,
      content: countOnly ? .countOnly : needsValues ? .keysAndValues : .keysOnly,
      limit: isPlain && limit > 0 ? UInt32(clamping: limit) : nil)
  }
}
