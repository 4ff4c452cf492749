package import ClientProtocol
package import Determinism
package import KeyValueStore
package import RaftCore
package import RaftTypes

/// A store operation that is too slow for the event loop. It can run on any thread, because its
/// view of the store is immutable.
package struct BackgroundKVStoreJob: Sendable {
  package enum StoreOperation: Sendable {
    /// A range read. Completes with `ReplicaInput.scanned`.
    case range(RequestID, RangeQuery)
    /// A read-only transaction. Completes with `ReplicaInput.scanned`.
    case transaction(RequestID, Transaction)
    /// A page of key history. Completes with `ReplicaInput.scanned`.
    case history(RequestID, KeyHistoryQuery, Caller?)
    /// A history search for a watch. Completes with `ReplicaInput.changesFound`.
    case changes(UInt64, after: WatchPosition, WatchQuery)
    /// Applies a large entry. Completes with `ReplicaInput.applied`.
    case apply(Entry, StoreDeallocationHandoff, job: UInt64)
    /// Frees a store that has been replaced.
    case free(StoreDeallocationHandoff)
  }

  package let work: StoreOperation
  package let view: StoreView
  /// Term, index and revision of the view, for the response.
  package let header: ReplyHeader
  /// The request's deadline, after which the read is skipped.
  package let deadline: Instant

  static let timeoutError = ClientError(
    .timeout, "the range read timed out, because large ranges are read one at a time; retry",
    outcome: .notApplied, retryable: true)

  /// Whether this job applies a log entry. All later writes must wait for such a job.
  package var isUrgent: Bool { if case .apply = work { true } else { false } }

  /// Runs the job. Must be called only once.
  package func run(at now: Instant) -> ReplicaInput {
    switch work {
    case .range(let requestID, let query):
      return respond(to: requestID, at: now) { () throws(StoreRejection) in
        .range(try view.read(query))
      }
    case .transaction(let requestID, let transaction):
      return respond(to: requestID, at: now) { .written(view.evaluate(transaction)) }
    case .history(let requestID, let query, let caller):
      return respond(to: requestID, at: now) { () throws(StoreRejection) in
        .found(.history(try view.history(query, for: caller)))
      }
    case .changes(let tag, let position, let query):
      return .changesFound(
        tag, Result { () throws(StoreRejection) in try view.changes(after: position, query) })
    case .apply(let entry, let transfer, let job):
      guard var store = transfer.take() else {
        preconditionFailure("BackgroundKVStoreJob: job \(job) runs twice")
      }
      let result = store.apply(entry)
      return .applied(job: job, store, result)
    case .free(let transfer):
      _ = transfer.take()
      return .timePassed
    }
  }

  private func respond(
    to requestID: RequestID, at now: Instant, _ read: () throws(StoreRejection) -> ClientReply.Body
  ) -> ReplicaInput {
    let body: ClientReply.Body
    do throws(StoreRejection) {
      body = now < deadline ? try read() : .failed(Self.timeoutError)
    } catch {
      body = .failed(ClientError(error))
    }
    return .scanned(requestID, ClientReply(header: header, body: body))
  }
}
