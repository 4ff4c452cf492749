package import AdminSupport
internal import BinaryCodec
package import ClientProtocol
package import KeyValueClient

extension KeyValueClient {
  /// Splits a query into those that the caller has permission for, in the query's order and at one
  /// revision. The server rejects a read unless the whole range is permitted.
  /// - Parameter monitor: is warned if keys may be left out.
  /// - Throws: `permissionDenied` if no key of the range is permitted.
  package func readableParts(
    of query: RangeQuery, consistency: Consistency = .linearizable, monitor: any ProgressMonitor
  ) async throws(ClientError) -> [RangeQuery] {
    let denial: ClientError
    do throws(ClientError) {
      _ = try await revision(of: query.range, consistency)
      return [query]
    } catch {
      guard error.code == .permissionDenied else { throw error }
      denial = error
    }
    let permissions = try await roles().flatMap(\.permissions).filter(\.access.reads)
    let ranges = query.range.parts(within: permissions.map(\.range))
    guard let first = ranges.first else { throw denial }
    let latest = try await revision(of: first, consistency)
    monitor.warn("showing only the keys that you may read; see kvctl role ls -o table")
    return (query.order == .ascending ? ranges : ranges.reversed()).map { range in
      var part = query
      (part.range, part.revision) = (range, query.revision ?? latest)
      return part
    }
  }

  /// The store's current revision. Needs read permission for `range`.
  package func revision(of range: KeyRange, _ consistency: Consistency = .linearizable)
    async throws(ClientError) -> Revision
  {
    try await page(RangeQuery(range: range, content: .countOnly), consistency: consistency)
      .readRevision
  }
}

extension KeyRange {
  /// The first key after the range, or nil if there is none.
  private var upperBound: Bytes? {
    switch end {
    case .single: start + [0]
    case .before(let bound): bound
    case .unbounded: nil
    }
  }

  /// The intersections with `others`, in ascending order and without overlaps.
  func parts(within others: [KeyRange]) -> [KeyRange] {
    let precedes: (Bytes, Bytes) -> Bool = { $0.lexicographicallyPrecedes($1) }
    var (parts, next) = ([KeyRange](), start)
    for other in others.sorted(by: { precedes($0.start, $1.start) }) {
      let first = precedes(next, other.start) ? other.start : next
      guard let bound = [upperBound, other.upperBound].compactMap(\.self).min(by: precedes) else {
        return parts + [KeyRange(start: first, end: .unbounded)]
      }
      guard precedes(first, bound) else { continue }
      parts.append(KeyRange(start: first, end: .before(bound)))
      next = bound
    }
    return parts
  }
}
