internal import ClientProtocol
internal import KeyValueStore

/// One range to read from a view of the store, on any thread.
struct RangeReadJob: Sendable {
  /// A part of a range, and the revision at which to read it.
  struct SubrangeAtRevision {
    let range: KeyRange
    let revision: Revision
  }

  let request: RangeRequest
  /// The segments to read, in key order. If nil, the whole range is read at the request's revision.
  var segments: [SubrangeAtRevision]?
  /// The total number of keys in all segments, if known.
  var count: UInt64?

  /// Returns whether the read is cheap enough to run on the event loop.
  func isShort(in view: StoreView) -> Bool {
    guard var query = try? request.query() else { return true }
    // Even a few keys take long to sort if their values are large.
    if request.target == RangeRequest.SortTarget.value.rawValue { return false }
    guard let segments else { return !view.isScan(query) }
    return segments.count <= Limits.maxRangesOnEventLoop
      && segments.allSatisfy { segment in
        (query.range, query.revision) = (segment.range, segment.revision)
        return !view.isScan(query)
      }
  }

  /// Returns the approximate memory use of the result, in bytes.
  func footprint(in view: StoreView) -> Int {
    guard let query = try? request.query(), !request.countOnly else { return 0 }
    let keys = count.map { Int($0) } ?? view.count(query.range, at: view.revision)
    let limit = request.limit > 0 ? Int(request.limit) : .max
    return min(keys, limit) * MemoryLayout<KeyVersionReference>.stride
  }

  func select(in view: StoreView) throws(GRPCStatus) -> RangeReadResult {
    let query = try request.query()
    let parts =
      segments ?? [
        SubrangeAtRevision(range: query.range, revision: query.revision ?? view.revision)
      ]
    do throws(StoreRejection) {
      for part in parts { try view.checkRevision(part.revision) }
    } catch {
      throw GRPCStatus(error)
    }
    var collector = RangeResultCollector<KeyVersionReference>(request)
    for part in query.order == .ascending ? parts : parts.reversed() where !request.countOnly {
      guard !collector.isSatisfied else { break }
      view.visit(part.range, at: part.revision, order: query.order) { key in
        collector.add(key)
        return !collector.isSatisfied
      }
    }
    let (keys, more) = collector.finish()
    var selection = RangeReadResult(keys[...], hasValues: !request.keysOnly)
    let hasAll = request.isPlain && !request.countOnly && !more
    selection.count =
      count
      ?? UInt64(
        hasAll ? keys.count : parts.reduce(0) { $0 + view.count($1.range, at: $1.revision) })
    selection.more = more
    selection.revision = parts.last?.revision ?? view.revision
    return selection
  }
}
