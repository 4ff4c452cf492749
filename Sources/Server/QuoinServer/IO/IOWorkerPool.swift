import ClientConnections
import ClientProtocol
import Credentials
import EtcdAPI
import HTTPAPI
import Logging
import NIOCore
import NodeRuntime
import RaftTypes

/// The replica thread's handle on the I/O threads and the client listeners. Confined to the
/// replica's event loop.
final class IOWorkerPool {
  let listeners: ClientListeners
  let router: ReplicaLinkRouter
  let accounts: ClientAccounts
  private var plan: MemoryPlan
  private let loop: any EventLoop
  private let shared: IOWorker.Shared
  /// Each box is filled and emptied on its own loop.
  private let workers: [NIOLoopBoundBox<IOWorker?>]

  /// - Parameter member: Nil if the node does not belong to a cluster yet.
  init(
    _ configuration: NodeConfiguration, port: any ClientCallPort, source: any NodeStateSource,
    member: IOWorker.MemberResources?, on loops: NodeEventLoops, log: Logger
  ) throws {
    loop = loops.replica
    router = try ReplicaLinkRouter(
      links: loops.io.count, to: ClusterStatusBatcher(port, on: loop), on: loop)
    workers = loops.io.map { .makeEmptyBox(eventLoop: $0) }
    plan = MemoryPlan(configuration.memory)
    let limits = plan.httpLimits(
      descriptors: FileDescriptorLimit.forClients(ioThreads: loops.io.count))
    accounts = ClientAccounts(watches: plan.watches, streams: plan.streams) { log.notice("\($0)") }
    shared = IOWorker.Shared(
      configuration: configuration, source: NIOLoopBound(source, eventLoop: loop), member: member,
      owner: OwnerCheck(configuration), http: HTTPServerGroup(limits: limits, accounts: accounts),
      etcd: EtcdServerGroup(accounts: accounts, memoryShare: plan.share),
      credentials: CredentialCache(configuration.tokenLifetimes))
    listeners = ClientListeners(
      on: loop, acceptor: loops.acceptor, group: shared.http, names: configuration.names,
      warn: { log.warning("\($0)") })
    source.workers = self
  }

  var credentials: CredentialCache { shared.credentials }

  func setLevel(_ level: FeatureLevel) { shared.http.level = level }

  /// Fits the clients' budgets to another amount of memory.
  func resize(to plan: MemoryPlan, isMemoryLow: Bool) {
    self.plan = plan
    shared.http.resize(
      to: plan.httpLimits(descriptors: FileDescriptorLimit.forClients(ioThreads: workers.count)))
    shared.etcd.resize(memoryShare: plan.share)
    accounts.watches.resize(to: FairShare(limit: plan.watches))
    accounts.streams.resize(to: FairShare(limit: plan.streams))
    setMemoryLow(isMemoryLow)
  }

  /// While memory is low, stops connections, watches and streams from growing beyond their default
  /// limits scaled by `MemoryPlan.share`.
  func setMemoryLow(_ isLow: Bool) {
    let budgets = [
      (shared.http.connections, HTTPAPI.Limits().connections),
      (accounts.watches, ClientAccounts.defaultWatches),
      (accounts.streams, ClientAccounts.defaultStreams),
    ]
    for (budget, full) in budgets { budget.freeze(atLeast: isLow ? plan.scaled(full) : nil) }
  }

  /// Creates the workers, and completes once they have run all earlier broadcasts.
  func start() -> EventLoopFuture<Void> {
    let opened = workers.enumerated().map { [shared] index, box in
      let mailboxes = router.mailboxes(ofLink: index)
      return box.eventLoop.flatSubmit {
        let worker = IOWorker(shared, mailboxes, on: box.eventLoop)
        box.value = worker
        return worker.link.open()
      }
    }
    return EventLoopFuture.andAllSucceed(opened + [router.open()], on: loop).assumeIsolated()
      .flatMap { self.collect { NIOLoopBound($0.http, eventLoop: $0.loop) } }
      .map { self.listeners.attach($0) }.nonisolated()
  }

  /// Releases the workers. Call it after the listeners have drained.
  func stop() -> EventLoopFuture<Void> {
    credentials.stop()
    router.close()
    return .andAllComplete(
      workers.map { box in box.eventLoop.submit { box.value.take()?.stop() } }, on: loop)
  }

  /// Runs `body` on every I/O thread, before any of them receives a later response.
  func broadcast(_ body: @escaping @Sendable (IOWorker) -> Void) {
    router.executeAsBarrier { [workers] in workers[$0].value.map(body) }
  }

  private func executeOnEach(_ body: @escaping @Sendable (IOWorker) -> Void) {
    for (index, box) in workers.enumerated() {
      router.execute(onLink: index) { box.value.map(body) }
    }
  }

  /// Runs `body` on every I/O thread, and passes the results to `completion`. By then the
  /// replica has received all requests that the workers submitted before `body` ran.
  func collect<Value: Sendable>(
    _ body: @escaping @Sendable (IOWorker) -> Value, _ completion: @escaping ([Value]) -> Void
  ) {
    let count = workers.count
    let state = NIOLoopBoundBox<(values: [Value], completion: (([Value]) -> Void)?)>(
      ([], completion), eventLoop: loop)
    executeOnEach { worker in
      let value = body(worker)
      worker.link.execute {
        state.value.values.append(value)
        let values = state.value.values
        if values.count == count { state.value.completion.take()?(values) }
      }
    }
  }

  private func collect<Value: Sendable>(_ body: @escaping @Sendable (IOWorker) -> Value)
    -> EventLoopFuture<[Value]>
  {
    let promise = loop.makePromise(of: [Value].self)
    collect(body) { promise.succeed($0) }
    return promise.futureResult
  }
}
