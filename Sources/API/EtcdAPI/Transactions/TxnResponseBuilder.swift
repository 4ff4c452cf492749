internal import BinaryCodec
internal import ClientProtocol

/// Converts the store's transaction result into the response that etcd would return.
///
/// To keep applying a log entry cheap on every node, the store neither sorts nor filters, and
/// returns at most one page of results for all of a transaction's ranges together. The remaining
/// results are read afterward from the store's history.
///
/// Those reads reproduce exactly what each operation saw, because a transaction writes each key at
/// most once. Keys written by earlier operations are read at the transaction's revision, and all
/// other keys at the preceding revision.
struct TxnResponseBuilder {
  private let result: TransactionResult
  private let before: Revision
  private let after: Revision
  /// The operations that ran, in order, with nested transactions flattened.
  private var operations: [(request: TxnRequest.Step, result: TransactionResult.StepResult)] = []
  /// The keys that each entry of `operations` writes.
  private var writes: [KeyInterval?] = []
  /// The range results that need no further read, keyed by index into `operations`.
  private var ranges: [Int: RangeResult] = [:]
  /// The reads that are still needed. `positions` has the operation index for each.
  private(set) var jobs: [RangeReadJob] = []
  private var positions: [Int] = []

  /// - Parameter lacksPrevious: Whether previous values were omitted from the store's result.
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

  /// Returns whether `result` needs no further reads or sorting, as for nearly all transactions.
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
  func response(with read: [RangeReadResult], _ header: EtcdResponseHeader) -> TxnResponse {
    var position = -1
    func completed(_ result: TransactionResult) -> TransactionResult {
      let steps = result.steps.map { step -> TransactionResult.StepResult in
        if case .transaction(let nested) = step { return .transaction(completed(nested)) }
        position += 1
        return ranges[position].map { .range($0) } ?? step
      }
      return TransactionResult(succeeded: result.succeeded, steps: steps)
    }
    return TxnResponse(
      result: completed(result), revision: after, header: header,
      selections: Dictionary(uniqueKeysWithValues: zip(positions, read)))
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
    if let result = request.result(from: page) {
      ranges[position] = result
      return
    }
    let parts =
      page.readRevision > before
      ? segments(of: request.span, at: position)
      : [
        RangeReadJob.SubrangeAtRevision(
          range: request.span.interval.range, revision: page.readRevision)
      ]
    read(request, parts, count: page.count, at: position)
  }

  private mutating func read(
    _ request: RangeRequest, _ segments: [RangeReadJob.SubrangeAtRevision], count: UInt64?,
    at position: Int
  ) {
    jobs.append(RangeReadJob(request: request, segments: segments, count: count))
    positions.append(position)
  }

  /// Splits `span` into one or more segments, each with the revision at which to read it, to
  /// reproduce the state visible to the operation at `position`.
  private func segments(of span: KeySpan, at position: Int) -> [RangeReadJob.SubrangeAtRevision] {
    let whole = span.interval
    guard writes[position...].contains(where: { $0?.intersection(whole) != nil }) else {
      return [RangeReadJob.SubrangeAtRevision(range: whole.range, revision: after)]
    }
    let written = writes[..<position].compactMap { $0?.intersection(whole) }
    var segments: [RangeReadJob.SubrangeAtRevision] = []
    var next: Bytes? = whole.low
    func extend(to high: Bytes?, at revision: Revision) {
      guard let part = next.map({ KeyInterval(low: $0, high: high) }), !part.isEmpty else { return }
      segments.append(RangeReadJob.SubrangeAtRevision(range: part.range, revision: revision))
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
