package import ClientProtocol
package import Determinism
package import KeyValueStore
package import RaftCore
package import RaftTypes

/// Work on the state that would block the event loop. Any thread can do it: the view does not
/// change.
package struct Scan: Sendable {
  /// What is to be done.
  package enum Work: Sendable {
    /// Answered by `ReplicaInput.scanned`.
    case range(Ticket, RangeQuery)
    /// A read-only one; answered by `ReplicaInput.scanned`.
    case transaction(Ticket, Transaction)
    /// What a watch has missed; answered by `ReplicaInput.changesFound`.
    case changes(UInt64, after: WatchPosition, WatchQuery)
    /// Answered by `ReplicaInput.applied`.
    case apply(Entry, StoreTransfer, job: UInt64)
    /// A store that has been replaced.
    case free(StoreTransfer)
  }

  package let work: Work
  package let view: StoreView
  /// Term, index and revision of the view, for the response.
  package let stamp: ReplyStamp
  /// Nobody waits for the response any longer.
  package let deadline: Instant

  static let tooLate = ClientError(
    .timeout, "the range read timed out, because large ranges are read one at a time; retry",
    outcome: .notApplied, retryable: true)

  /// Whether all writes wait for it.
  package var isUrgent: Bool { if case .apply = work { true } else { false } }

  /// Does the work, once.
  package func carryOut(at now: Instant) -> ReplicaInput {
    switch work {
    case .range(let ticket, let query):
      return respond(to: ticket, at: now) { () throws(StoreRefusal) in .range(try view.read(query))
      }
    case .transaction(let ticket, let transaction):
      return respond(to: ticket, at: now) { .written(view.evaluate(transaction)) }
    case .changes(let tag, let position, let query):
      return .changesFound(
        tag, Result { () throws(StoreRefusal) in try view.changes(after: position, query) })
    case .apply(let entry, let transfer, let job):
      guard var store = transfer.take() else { preconditionFailure("Scan: job \(job) runs twice") }
      let result = store.apply(entry)
      return .applied(job: job, store, result)
    case .free(let transfer):
      _ = transfer.take()
      return .timePassed
    }
  }

  private func respond(
    to ticket: Ticket, at now: Instant, _ read: () throws(StoreRefusal) -> ClientReply.Body
  ) -> ReplicaInput {
    let body: ClientReply.Body
    do throws(StoreRefusal) {
      body = now < deadline ? try read() : .failed(Self.tooLate)
    } catch {
      body = .failed(ClientError(error))
    }
    return .scanned(ticket, ClientReply(stamp: stamp, body: body))
  }
}
