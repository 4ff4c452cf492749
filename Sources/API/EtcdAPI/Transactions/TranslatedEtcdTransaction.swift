internal import BinaryCodec
internal import ClientProtocol
internal import KeyValueStore

/// An etcd transaction translated into a store transaction.
///
/// The store cannot evaluate puts that keep a key's value or lease (`ignore_value`,
/// `ignore_lease`), or signed lease ID comparisons that have no unsigned equivalent. For these, the
/// keys are read beforehand and the results are substituted. The transaction is then wrapped in an
/// outer transaction, which checks that the data read has not changed.
struct TranslatedEtcdTransaction {
  private(set) var transaction = Transaction(compare: [], success: [], failure: [])
  /// The reads that must be performed before the translation can be completed. While any remain,
  /// `transaction` must not be submitted; it may be used only for preliminary checks such as the
  /// request's size.
  private(set) var missingReads: [RangeRequest] = []
  /// Whether a put uses `ignore_value` or `ignore_lease` on a key that does not exist. Such a put
  /// is replaced by a read at revision 0, so that the store rejects the whole transaction as
  /// `compacted` if that branch runs.
  private(set) var hasMissingKey = false
  private var guards: [Comparison] = []
  /// The number of comparisons and operations, across all nesting levels.
  private var size = 0
  private let readResults: [KeySpan: RangeReadResult]
  private let omitsPrevious: Bool

  /// - Parameters:
  ///   - readResults: The results of the `missingReads` of an earlier translation.
  ///   - omitsPrevious: Whether to ignore `prev_kv`.
  init(
    _ request: TxnRequest, readResults: [KeySpan: RangeReadResult] = [:],
    omitsPrevious: Bool = false
  ) throws(GRPCStatus) {
    self.readResults = readResults
    self.omitsPrevious = omitsPrevious
    transaction = try translate(request, limit: Limits.transactionSteps)
    guard isGuarded else { return }
    try count(guards.count + 1)
    transaction = Transaction(compare: guards, success: [.transaction(transaction)], failure: [])
  }

  var isGuarded: Bool { !guards.isEmpty }

  /// The result of the client's transaction; nil if a key changed after it was read, in which case
  /// nothing was applied.
  func unwrap(_ result: TransactionResult) -> TransactionResult? {
    guard isGuarded else { return result }
    guard case .transaction(let nested)? = result.steps.first else { return nil }
    return nested
  }

  /// - Parameter limit: The maximum length of the compare, success and failure lists.
  private mutating func translate(_ request: TxnRequest, limit: Int) throws(GRPCStatus)
    -> Transaction
  {
    let longest = max(request.compare.count, request.success.count, request.failure.count)
    guard longest <= limit else { throw .tooManySteps }
    var result = Transaction(compare: [], success: [], failure: [])
    for comparison in request.compare { try translate(comparison, into: &result.compare) }
    try count(result.compare.count + request.success.count + request.failure.count)
    for step in request.success {
      result.success.append(try translate(step, limit: limit - longest))
    }
    for step in request.failure {
      result.failure.append(try translate(step, limit: limit - longest))
    }
    return result
  }

  private mutating func count(_ added: Int) throws(GRPCStatus) {
    size += added
    guard size <= Limits.commandSteps else { throw .tooManySteps }
  }

  private mutating func translate(
    _ step: TxnRequest.Step, limit: Int
  ) throws(GRPCStatus) -> Transaction.Step {
    switch step {
    case .none: throw .noSuchKey
    case .range(let range): return .range(try range.query())
    case .put(let request):
      var put = try request.put()
      if omitsPrevious { put.wantsPrevious = false }
      return request.ignoreValue || request.ignoreLease ? resolve(put, request) : .put(put)
    case .delete(let request):
      var delete = try request.delete()
      if omitsPrevious { delete.wantsPrevious = false }
      return .delete(delete)
    case .transaction(let nested): return .transaction(try translate(nested, limit: limit))
    }
  }

  // MARK: Operations that need a prior read

  private mutating func read(_ span: KeySpan, needsValue: Bool) -> RangeReadResult? {
    if let result = readResults[span] { return result }
    if let index = missingReads.firstIndex(where: { $0.span == span }) {
      if needsValue { missingReads[index].keysOnly = false }
    } else {
      missingReads.append(RangeRequest(span: span, keysOnly: !needsValue))
    }
    return nil
  }

  /// Copies the key's current value (`ignore_value`) or lease (`ignore_lease`) into the put, and
  /// adds a comparison that detects a concurrent change. Only the copied field is compared, so that
  /// other writes to the key cause no retry. A large value is the exception: it is compared by
  /// revision.
  private mutating func resolve(_ original: Put, _ request: PutRequest) -> Transaction.Step {
    var put = original
    let key = KeyRange.key(put.key)
    guard let read = read(KeySpan(key: put.key), needsValue: request.ignoreValue) else {
      return .put(put)
    }
    guard let item = read.keys.first?.copy else {
      hasMissingKey = true
      guards.append(.isEmpty(key))
      // Using `ignore_value` or `ignore_lease` on a missing key must fail the transaction. The
      // store has no "fail" operation, so substitute a read at revision 0, which always fails.
      return .range(RangeQuery(range: key, revision: Revision(0)))
    }
    if request.ignoreLease {
      put.lease = item.lease
      guardLease(of: item)
    }
    if request.ignoreValue {
      put.value = item.value
      let isShort = item.value.count <= Limits.comparedValueBytes
      let target: Comparison.Target = isShort ? .value(item.value) : .modRevision(item.modRevision)
      guards.append(Comparison(range: key, relation: .equal, target: target))
    }
    return .put(put)
  }

  private mutating func translate(
    _ request: CompareRequest, into comparisons: inout [Comparison]
  ) throws(GRPCStatus) {
    guard try !request.append(to: &comparisons) else { return }
    let range = try request.span.range()
    guard let read = read(request.span, needsValue: false) else { return }
    let counterexample = read.keys.first { !request.holds(forLease: $0.lease) }
    if read.keys.isEmpty {
      guards.append(.isEmpty(range))
    } else if let item = counterexample ?? (range.end == .single ? read.keys.first : nil) {
      guardLease(of: item.copy)
    } else {
      let next = read.revision.next
      guards.append(Comparison(range: range, relation: .less, target: .modRevision(next)))
      guards.append(.isNotEmpty(range))
    }
    let holds = read.keys.isEmpty ? request.holds(forLease: nil) : counterexample == nil
    comparisons.append(.constant(holds, on: range))
  }

  private mutating func guardLease(of item: KeyValue) {
    let key = KeyRange.key(item.key)
    guards.append(Comparison(range: key, relation: .equal, target: .lease(item.lease?.number ?? 0)))
    // If the key has no lease, also require that it still exists. A deleted key counts as having
    // lease 0, so it would pass the comparison above.
    if item.lease == nil { guards.append(.isNotEmpty(key)) }
  }
}

extension Comparison {
  fileprivate static func isEmpty(_ range: KeyRange) -> Comparison {
    Comparison(range: range, relation: .equal, target: .version(0))
  }

  fileprivate static func isNotEmpty(_ range: KeyRange) -> Comparison {
    Comparison(range: range, relation: .greater, target: .version(0))
  }
}
