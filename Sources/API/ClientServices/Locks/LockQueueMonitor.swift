internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import RaftTypes

/// The copy of a lock's queue that a dispatcher's waiters share. It is read once and then watched,
/// and a change wakes only the waiters that it admits.
///
/// The copy may lag, and is read with the cluster's permissions. A waiter therefore uses it only
/// together with linearizable calls of its own. Any error other than overload ends the monitor;
/// the first waiter to retry starts the next.
final class LockQueueMonitor {
  struct ID: Comparable {
    fileprivate let name: LockQueueIndex.Key
    fileprivate let scope: LockQueue.EntryKeyFilter
    /// Anonymous waiters get an anonymous monitor, as feature levels below 3 have no callers.
    fileprivate let isAnonymous: Bool

    static func < (a: ID, b: ID) -> Bool {
      (a.name, a.scope, a.isAnonymous ? 0 : 1) < (b.name, b.scope, b.isAnonymous ? 0 : 1)
    }
  }

  /// Orders listeners by the threshold that they wait for, and then by arrival.
  private struct ListenerID<Threshold: Comparable & Sendable>: Comparable {
    let threshold: Threshold
    let number: Int

    static func < (a: Self, b: Self) -> Bool { (a.threshold, a.number) < (b.threshold, b.number) }
  }

  typealias Listener = (ClientError?) -> Void

  private let id: ID
  private let context: RequestContext
  private(set) var index: LockQueueIndex
  /// The revision of `index`. Nil before the first read, and between the parts of a revision.
  private var revision: Revision?
  private(set) var failure: ClientError?
  private var users = 0
  private var isNotifying = false
  private var lastListener = 0
  private var awaitingRevision = OrderedRegistry<ListenerID<Revision>, Listener>()
  private var awaitingTurn = OrderedRegistry<ListenerID<LockQueueIndex.Rank>, Listener>()

  private init(_ id: ID, _ queue: LockQueue, _ services: ClientRequestDispatcher) {
    self.id = id
    index = LockQueueIndex(queue)
    context = RequestContext(
      services, caller: id.isAnonymous ? nil : .cluster, timeout: Limits.sharedCallTimeout)
  }

  /// Returns the queue's monitor, and keeps it running until `user` ends.
  static func shared(_ queue: LockQueue, for user: RequestContext) -> LockQueueMonitor {
    let id = ID(name: .init(bytes: queue.name), scope: queue.scope, isAnonymous: user.caller == nil)
    let running = user.services.lockQueues[id]
    let monitor = running ?? LockQueueMonitor(id, queue, user.services)
    if running == nil {
      user.services.lockQueues[id] = monitor
      monitor.read(queue)
    }
    monitor.users += 1
    user.onEnd {
      monitor.users -= 1
      if monitor.users == 0 { monitor.stop() }
    }
    return monitor
  }

  /// Calls `listener` once `index` includes the last write of `entry`, unless `scope` ends first.
  func awaitWrite(of entry: KeyValue, in scope: RequestContext, _ listener: @escaping Listener) {
    lastListener += 1
    let id = ListenerID(threshold: entry.modRevision, number: lastListener)
    awaitingRevision[id] = listener
    scope.onEnd { self.awaitingRevision[id] = nil }
    notify()
  }

  /// Calls `listener` once too few entries precede `entry` to fill the lock's slots, unless `scope`
  /// ends first.
  func awaitTurn(of entry: KeyValue, in scope: RequestContext, _ listener: @escaping Listener) {
    lastListener += 1
    let id = ListenerID(threshold: LockQueueIndex.Rank(entry), number: lastListener)
    awaitingTurn[id] = listener
    scope.onEnd { self.awaitingTurn[id] = nil }
    notify()
  }

  private func read(_ queue: LockQueue) {
    context.submit(.read(queue.query, .linearizable)) { [self] reply in
      do throws(ClientError) {
        let page = try reply.body.page()
        (index, revision) = (try LockQueueIndex(queue, page), page.readRevision)
        notify()
        let query = WatchQuery(range: queue.query.range, from: page.readRevision.next)
        follow(
          WatchSubscription(
            .watch(query), .init(retriesOnOverload: true), minIndex: reply.header.index, in: context
          )
        )
      } catch {
        guard error.code == .overloaded else { return fail(error) }
        context.scheduleRetry { self.read(queue) }
      }
    }
  }

  private func follow(_ watch: WatchSubscription) {
    watch.next { [self] update in
      switch update {
      case .end(let error): fail(error ?? .deadlineExceeded)
      case .reply(let reply):
        guard case .changes(let changes) = reply.body else { return follow(watch) }
        for change in changes {
          do throws(ClientError) { try index.apply(change.events) } catch { return fail(error) }
          revision = change.isPart ? nil : change.revision
        }
        notify()
        follow(watch)
      }
    }
  }

  private func notify() {
    // Listeners register further listeners. Recursing would use stack for each waiter.
    guard !isNotifying else { return }
    isNotifying = true
    while let listener = takeDueListener() { listener(failure) }
    isNotifying = false
  }

  private func takeDueListener() -> Listener? {
    func isDue<Threshold>(_ id: ListenerID<Threshold>, at reached: Threshold?) -> Bool {
      failure != nil || reached.map { id.threshold <= $0 } == true
    }
    if let (id, listener) = awaitingRevision.first, isDue(id, at: revision) {
      awaitingRevision[id] = nil
      return listener
    }
    guard let (id, listener) = awaitingTurn.first,
      isDue(id, at: revision == nil ? nil : index.lastHolder)
    else { return nil }
    awaitingTurn[id] = nil
    return listener
  }

  private func fail(_ error: ClientError) {
    failure = error
    stop()
    notify()
  }

  private func stop() {
    guard !context.isEnded else { return }
    context.services.lockQueues[id] = nil
    context.end()
  }
}
