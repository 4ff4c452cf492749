internal import ClientProtocol

extension RangeRequest {
  enum SortTarget: Int { case key, version, create, mod, value }

  /// Whether the store's range query can serve this request directly, with no filtering or sorting
  /// afterward.
  var isPlain: Bool { isInKeyOrder && modRevisions.isUnbounded && createRevisions.isUnbounded }

  var isInKeyOrder: Bool { target == SortTarget.key.rawValue }
  var isDescending: Bool { order == 2 }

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
