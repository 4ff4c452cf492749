internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import KeyValueStore

/// Runs one etcd transaction in three steps: reads the keys needed to translate it, submits it to
/// the store, and reads any data that the store's result omitted.
///
/// The transaction is retried only if no earlier attempt was applied. Retries are limited in
/// number, and stop when the deadline passes or the client cancels the call.
final class TransactionCall {
  typealias Completion = (Result<TxnResponse, GRPCStatus>) -> Void

  private let request: TxnRequest
  private let context: EtcdCallContext
  private let completion: Completion
  /// The ranges to read before each attempt, to resolve `ignore_value`, `ignore_lease` and lease
  /// comparisons.
  private var dependencies: [RangeRequest] = []
  private var conflicts = 0
  private var compactions = 0
  /// Whether previous values are read from history, because the store's result cannot hold them.
  private var omitsPrevious = false

  init(_ request: TxnRequest, _ context: EtcdCallContext, _ completion: @escaping Completion) {
    self.request = request
    self.context = context
    self.completion = completion
    context.request.limitDuration(to: context.request.timeout)
  }

  private var requestLimit: Int { context.server.settings.requestBytes }

  /// - Throws: if the request is invalid.
  func start() throws(GRPCStatus) {
    let resolved = try TranslatedEtcdTransaction(request)
    if request.isSerializable { context.request.transactionConsistency = .stale }
    dependencies = resolved.missingReads
    guard !dependencies.isEmpty else { return submit(resolved) }
    guard Command(.transaction(resolved.transaction)).encoded().count <= requestLimit else {
      throw .tooLarge
    }
    // Check here that no key is written twice, because the store could miss the duplicate. If a put
    // uses `ignore_value` or `ignore_lease` on a missing key, the store receives a read in place of
    // that put.
    do throws(StoreRejection) { try Store.checkWrites(of: resolved.transaction) } catch {
      throw GRPCStatus(error)
    }
    attempt()
  }

  /// Retries a request whose previous values (`prev_kv`) were too large for the store's result.
  /// They are read from history instead.
  func startWithoutPrevious() {
    omitsPrevious = true
    // Read the previous values before writing. If they are too large for a response, the request
    // must fail before it deletes anything.
    read(request.previousSpans.map { RangeRequest(span: $0) }) { _ in self.attempt() }
  }

  private func attempt() {
    read(dependencies) { results in
      let found = Dictionary(zip(self.dependencies.map(\.span), results)) { $1 }
      do throws(GRPCStatus) {
        self.submit(
          try TranslatedEtcdTransaction(
            self.request, readResults: found, omitsPrevious: self.omitsPrevious))
      } catch {
        self.completion(.failure(error))
      }
    }
  }

  private func read(
    _ requests: [RangeRequest], then: @escaping ([RangeReadResult]) -> Void
  ) {
    context.read(requests) { result in
      switch result {
      case .failure(let status): self.completion(.failure(status))
      case .success(let results): then(results)
      }
    }
  }

  private func submit(_ resolved: TranslatedEtcdTransaction) {
    let command = Command(.transaction(resolved.transaction))
    let limit = max(requestLimit, resolved.isGuarded ? Limits.resolvedRequestBytes : 0)
    context.write(command.operation, byteLimit: limit) { result in
      switch result {
      case .failure(.previousTooLarge) where !self.omitsPrevious: self.startWithoutPrevious()
      case .failure(.tooLarge) where resolved.isGuarded && command.encodedSize > limit:
        self.completion(.failure(.keptValuesTooLarge))
      case .failure(.compacted) where resolved.hasMissingKey: self.completion(.failure(.noSuchKey))
      case .failure(let status): self.completion(.failure(status))
      case .success((let result, let header)):
        guard case .transaction(let outcome) = result.outcome else {
          return self.completion(.failure(.unexpectedResponse))
        }
        guard let outcome = resolved.unwrap(outcome) else { return self.retryAfterConflict() }
        self.complete(outcome, at: result.revision, header)
      }
    }
  }

  private func retryAfterConflict() {
    conflicts += 1
    guard conflicts < Limits.writeAttempts else { return completion(.failure(.tooManyConflicts)) }
    attempt()
  }

  private func complete(
    _ outcome: TransactionResult, at revision: Revision, _ header: EtcdResponseHeader
  ) {
    guard omitsPrevious || !TxnResponseBuilder.isComplete(outcome, of: request) else {
      return completion(
        .success(TxnResponse(result: outcome, revision: revision, header: header)))
    }
    let plan = TxnResponseBuilder(request, outcome, at: revision, lacksPrevious: omitsPrevious)
    context.select(plan.jobs) { result in
      switch result {
      case .success(let read):
        self.completion(.success(plan.response(with: read, header)))
      case .failure(let status) where outcome.wrote:
        self.completion(.failure(.applied(at: revision, succeeded: outcome.succeeded, but: status)))
      case .failure(.compacted): self.retryAfterCompaction()
      case .failure(let status): self.completion(.failure(status))
      }
    }
  }

  /// Retries a read-only transaction whose revision was compacted while its ranges were being read.
  /// If the client requested that revision explicitly, the retry fails as `compacted`.
  private func retryAfterCompaction() {
    compactions += 1
    guard compactions < Limits.readAttempts else {
      return completion(.failure(.compactedWhileReading))
    }
    attempt()
  }
}
