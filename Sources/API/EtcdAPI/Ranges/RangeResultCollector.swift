internal import ClientProtocol

/// Builds the result of a range request by filtering, sorting and limiting its keys. With a limit,
/// memory use is proportional to the limit rather than the range.
struct RangeResultCollector<Item: KeyValueRepresentable> {
  private let request: RangeRequest
  private var items: [Item] = []
  /// Whether the limit has dropped a key that passed the filters.
  private var isTruncated = false

  init(_ request: RangeRequest) { self.request = request }

  /// Whether further keys cannot change the result.
  var isSatisfied: Bool { isTruncated && request.isInKeyOrder }

  /// - Parameter item: the next key, in the order of the request's query.
  mutating func add(_ item: Item) {
    guard request.modRevisions.isUnbounded || request.modRevisions.contains(item.modRevision),
      request.createRevisions.isUnbounded || request.createRevisions.contains(item.createRevision)
    else { return }
    items.append(item)
    guard request.limit > 0, items.count > request.limit else { return }
    if request.isInKeyOrder || items.count / 2 > max(request.limit, Limits.minSortBatch) {
      sortAndLimit()
    }
  }

  mutating func finish() -> (items: [Item], more: Bool) {
    sortAndLimit()
    return (items, isTruncated)
  }

  /// The sort is stable, so ties stay in key order.
  private mutating func sortAndLimit() {
    switch RangeRequest.SortTarget(rawValue: request.target) {
    case .key, nil: break
    case .version: sort { $0.version < $1.version }
    case .create: sort { $0.createRevision < $1.createRevision }
    case .mod: sort { $0.modRevision < $1.modRevision }
    case .value: sort { $0.valuePrecedes($1) }
    }
    guard request.limit > 0, items.count > request.limit else { return }
    items.removeLast(items.count - Int(request.limit))
    isTruncated = true
  }

  private mutating func sort(by precedes: (Item, Item) -> Bool) {
    if request.isDescending { items.sort { precedes($1, $0) } } else { items.sort(by: precedes) }
  }
}
