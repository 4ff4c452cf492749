internal import BinaryCodec
internal import ClientProtocol

/// Turns the store's result of a transaction into the one that etcd would return.
///
/// The store neither sorts nor filters, and the ranges of a transaction share one page, so that
/// applying an entry stays cheap on every node. What did not fit is read afterwards from history.
/// That is exact, because a transaction writes each key at most once: an operation sees the keys
/// that earlier operations wrote as they are at the transaction's revision, and all other keys as
/// they were at the revision before.
struct TransactionCompletion {
  private let result: TransactionResult
  private let before: Revision
  private let after: Revision
  /// The operations that ran, in order, with nested transactions flattened.
  private var operations: [(request: TxnRequest.Step, result: TransactionResult.StepResult)] = []
  /// The keys that each of them writes.
  private var writes: [KeyInterval?] = []
  /// The complete results that are known, by the position of their operation.
  private var ranges: [Int: RangeResult] = [:]
  /// What must be read, and for which operations.
  private(set) var jobs: [RangeReader.Job] = []
  private var positions: [Int] = []

  /// - Parameter lacksPrevious: the store was not asked for previous values.
  init(
    _ request: TxnRequest, _ result: TransactionResult, at revision: Revision, lacksPrevious: Bool
  ) {
    self.result = result
    after = revision
    before = result.wrote ? Revision(revision.number - 1) : revision
    flatten(request, result)
    for (position, operation) in operations.enumerated() {
      if case (.range(let request), .range(let page)) = operation {
        complete(page, of: request, at: position)
      } else if lacksPrevious, let span = operation.request.previousSpan {
        read(RangeRequest(span: span), segments(of: span, at: position), count: nil, at: position)
      }
    }
  }

  /// Whether `result` is the response as it stands, as for nearly all transactions.
  static func isComplete(_ result: TransactionResult, of request: TxnRequest) -> Bool {
    zip(result.succeeded ? request.success : request.failure, result.steps).allSatisfy {
      switch ($0, $1) {
      case (.range(let request), .range(let page)): request.isPlain && !page.more
      case (.transaction(let request), .transaction(let result)): isComplete(result, of: request)
      case _: true
      }
    }
  }

  /// - Parameter read: the results of `jobs`.
  func result(with read: [RangeResult]) -> TransactionResult {
    let ranges = ranges.merging(zip(positions, read)) { $1 }
    var position = -1
    func completed(_ result: TransactionResult) -> TransactionResult {
      let steps = result.steps.map { step -> TransactionResult.StepResult in
        if case .transaction(let nested) = step { return .transaction(completed(nested)) }
        position += 1
        guard let range = ranges[position] else { return step }
        return switch step {
        case .put: .put(previous: range.items.first)
        case .deleted(let count, _): .deleted(count: count, previous: range.items)
        case .range, .transaction: .range(range)
        }
      }
      return TransactionResult(succeeded: result.succeeded, steps: steps)
    }
    return completed(result)
  }

  private mutating func flatten(_ request: TxnRequest, _ result: TransactionResult) {
    for (step, outcome) in zip(result.succeeded ? request.success : request.failure, result.steps) {
      if case (.transaction(let request), .transaction(let result)) = (step, outcome) {
        flatten(request, result)
      } else {
        operations.append((step, outcome))
        writes.append(step.writtenSpan?.interval)
      }
    }
  }

  private mutating func complete(_ page: RangeResult, of request: RangeRequest, at position: Int) {
    var collector = RangeCollector(request)
    collector.add(page.items)
    guard page.more, !collector.isSatisfied else {
      ranges[position] = collector.result(count: page.count, at: page.readRevision)
      return
    }
    let parts =
      page.readRevision > before
      ? segments(of: request.span, at: position)
      : [RangeReader.Segment(range: request.span.interval.range, revision: page.readRevision)]
    read(request, parts, count: page.count, at: position)
  }

  private mutating func read(
    _ request: RangeRequest, _ segments: [RangeReader.Segment], count: UInt64?, at position: Int
  ) {
    // Every segment names its revision, so this node's state cannot be stale.
    var request = request
    request.isSerializable = true
    jobs.append(RangeReader.Job(request: request, segments: segments, count: count))
    positions.append(position)
  }

  /// The state of `span` as the operation at `position` saw it; at least one segment.
  private func segments(of span: KeySpan, at position: Int) -> [RangeReader.Segment] {
    let whole = span.interval
    guard writes[position...].contains(where: { $0?.intersection(whole) != nil }) else {
      return [RangeReader.Segment(range: whole.range, revision: after)]
    }
    let written = writes[..<position].compactMap { $0?.intersection(whole) }
    var segments: [RangeReader.Segment] = []
    var next: Bytes? = whole.low
    func extend(to high: Bytes?, at revision: Revision) {
      guard let part = next.map({ KeyInterval(low: $0, high: high) }), !part.isEmpty else { return }
      segments.append(RangeReader.Segment(range: part.range, revision: revision))
      next = high
    }
    for interval in written.sorted(by: { $0.low.lexicographicallyPrecedes($1.low) }) {
      extend(to: interval.low, at: before)
      extend(to: interval.high, at: after)
    }
    extend(to: whole.high, at: before)
    return segments
  }
}
