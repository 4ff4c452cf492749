package import BinaryCodec
package import ClientProtocol
internal import Determinism
internal import RaftTypes

/// Reports the leader of an election: the current one, and then every change, however brief.
package final class ElectionObserver {
  /// A change of the election's leader or of the leader's value.
  package struct LeaderChange: Hashable, Sendable {
    /// Nil if the election has no candidates.
    package let leader: KeyValue?
    package let revision: Revision
  }

  /// An update from an observed election: leader changes, or the end of the observation.
  package enum Event {
    /// One or more leader changes.
    case changes([LeaderChange])
    /// The observation has ended. `error` is nil if the requested watch duration elapsed.
    case ended(_ error: ClientError?)
  }

  private let context: RequestContext
  private var options: WatchSubscription.Options
  private let queue: LockQueue
  private var candidates: LockQueueIndex
  private var watch: WatchSubscription?
  private var reported: LeaderChange?

  /// - Parameter options: If `waitsForLeader` is set, the observer also continues after a
  ///   compaction. Leader changes in the compacted revisions are not reported.
  package init(_ queue: LockQueue, _ options: WatchSubscription.Options, in context: RequestContext)
  {
    self.queue = queue
    candidates = LockQueueIndex(queue)
    self.options = options
    self.options.retriesOnOverload = options.waitsForLeader
    self.context = context
  }

  /// Passes the next event to `consumer`, possibly before this returns.
  package func next(_ consumer: @escaping (Event) -> Void) {
    guard let watch else { return read(consumer) }
    watch.next { [self] update in
      switch update {
      case .end(let error?) where error.code == .compacted && options.waitsForLeader:
        read(consumer)
      case .end(let error): consumer(.ended(error))
      case .reply(let reply):
        guard case .changes(let revisions) = reply.body else { return next(consumer) }
        var changes: [LeaderChange] = []
        for revision in revisions {
          do throws(ClientError) { try candidates.apply(revision.events) } catch {
            watch.cancel()
            return consumer(.ended(error))
          }
          // A large revision arrives in several parts. Determine the leader only after the last
          // part, when the candidate queue is consistent.
          if !revision.isPart, let change = change(at: revision.revision) { changes.append(change) }
        }
        if changes.isEmpty { next(consumer) } else { consumer(.changes(changes)) }
      }
    }
  }

  private func read(_ consumer: @escaping (Event) -> Void) {
    context.submit(.read(queue.query, .linearizable)) { [self] reply in
      do throws(ClientError) {
        let page = try reply.body.page()
        candidates = try LockQueueIndex(queue, page)
        let query = WatchQuery(range: queue.query.range, from: page.readRevision.next)
        watch = WatchSubscription(.watch(query), options, minIndex: reply.header.index, in: context)
        guard let change = change(at: page.readRevision) else { return next(consumer) }
        consumer(.changes([change]))
      } catch {
        guard error.isOutage || error.code == .overloaded, options.waitsForLeader else {
          return consumer(.ended(error))
        }
        context.scheduleRetry { self.read(consumer) }
      }
    }
  }

  private func change(at revision: Revision) -> LeaderChange? {
    let change = LeaderChange(leader: candidates.first, revision: revision)
    guard reported == nil || change.leader != reported?.leader else { return nil }
    reported = change
    return change
  }
}

extension RequestContext {
  /// Replaces the value of the election leader identified by `lock`.
  /// - Parameter completion: Receives the leader's updated key.
  package func proclaim(
    _ value: Bytes, as lock: LockGuard, idempotencyKey: Bytes?,
    _ completion: @escaping Completion<KeyValue>
  ) {
    findHolder(of: lock, completion) { old in
      // Leadership is checked again, by the lock condition, when the write is applied.
      let options = WriteOptions(idempotencyKey: idempotencyKey, lock: lock)
      self.write(.put(Put(key: old.key, value: value, lease: old.lease)), options) { result in
        completion(
          result.map {
            KeyValue(
              key: old.key, value: value, createRevision: old.createRevision,
              modRevision: $0.revision, version: old.version + 1, lease: old.lease)
          })
      }
    }
  }

  /// Calls `body` with the holder's key. Only a semaphore's later holders need the whole queue.
  private func findHolder(
    of lock: LockGuard, readsAll: Bool = false, _ completion: @escaping Completion<KeyValue>,
    _ body: @escaping (KeyValue) -> Void
  ) {
    let empty = LockQueue(lock.name, scope: .direct)
    let query = readsAll ? empty.query : empty.headQuery
    submitStep(.read(query, .linearizable), completion) { reply throws(ClientError) in
      let queue = try empty.load(try reply.page())
      if let holder = queue.holders.first(where: { $0.createRevision == lock.token }) {
        return body(holder)
      }
      guard !readsAll, queue.slots > 1 else { throw ClientError(.lockLost) }
      self.findHolder(of: lock, readsAll: true, completion, body)
    }
  }
}
