import BinaryCodec
import ClientProtocol
import ClientServices
import Determinism
import KeyValueStore
import RaftCore
import RaftTypes
import Replica

/// Three replicas, each with the real API services, running on simulated time.
final class APITestCluster: TimeAndRandomSource {
  /// A request's result, which is nil until the request completes.
  final class PendingResult<Value> {
    var result: Result<Value, ClientError>?
    var value: Value? { try? result?.get() }
    var error: ClientError? { if case .failure(let error)? = result { error } else { nil } }
  }

  static let ann = Caller.user("ann", password: 0)

  var replicas: ReplicaTestCluster
  let leader: Int
  let follower: Int
  let other: Int
  private var ports: [APITestNode] = []
  private var timers: [Int: (due: Instant, body: () -> Void)] = [:]
  private var lastTimer = 0
  private var random = SeededRandom(seed: 1)

  /// Enables authentication. User `ann` may access the prefixes `a`, `websessions/` and
  /// `websessions-of/`.
  init() {
    let followers: [Int]
    (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    (follower, other) = (followers[0], followers[1])
    for number in 1...3 { ports.append(APITestNode(number, of: self)) }
    advance(.milliseconds(60))
    let record = PasswordRecord(salt: [1], cost: 1, passes: 1, publicKey: [1])
    apply(
      .auth(
        [
          .addUser("root", password: record), .grant(role: "root", to: "root"),
          .addUser("ann", password: nil), .addRole("app"), .grant(role: "app", to: "ann"), .enable,
        ] + ["a", "websessions/", "websessions-of/"].map(Self.permit)))
    for port in ports { port.events = [] }
  }

  static func permit(_ prefix: String) -> AuthChange {
    .permit(role: "app", Permission(.readAndWrite, on: .prefix(Bytes(prefix.utf8))))
  }

  subscript(node: Int) -> APITestNode { ports[node - 1] }

  /// The state of the node that has applied the most.
  var store: Store {
    (1...3).map { replicas[$0].replica.store }.max { $0.appliedIndex < $1.appliedIndex } ?? Store()
  }

  /// The number of open contexts, timers, subscriptions and watches on all nodes, for leak checks.
  var openResourceCount: Int {
    (1...3).reduce(timers.count) {
      $0 + self[$1].services.openContexts + self[$1].port.subscriptionCount
        + replicas[$1].replica.watchCount
    }
  }

  func context(at node: Int, as caller: Caller = ann, timeout: UInt64 = 5) -> RequestContext {
    RequestContext(self[node].services, caller: caller, timeout: .seconds(timeout))
  }

  /// Starts a request and advances time by `span`. The context ends on completion, as it would in a
  /// protocol handler.
  func run<Value>(
    _ context: RequestContext, for span: TimeSpan = .milliseconds(100),
    _ start: (RequestContext, @escaping Completion<Value>) -> Void
  ) -> PendingResult<Value> {
    let outcome = PendingResult<Value>()
    start(context) {
      outcome.result = $0
      context.end()
    }
    advance(span)
    return outcome
  }

  /// Performs a write as the cluster itself, which bypasses permission checks.
  @discardableResult
  func apply(_ operation: Command.Operation) -> CommandResult? {
    run(context(at: replicas.leader ?? leader, as: .cluster)) {
      $0.write(operation, WriteOptions(), $1)
    }
    .value
  }

  func grant(_ id: UInt64) -> LeaseID {
    apply(.lease(.grant(id: LeaseID(id), timeToLive: 600_000)))
    return LeaseID(id)
  }

  func keys(_ prefix: String) -> [String] {
    let page = try? store.read(RangeQuery(range: .prefix(Bytes(prefix.utf8))))
    return page?.items.map { String(decoding: $0.key, as: UTF8.self) } ?? []
  }

  /// Advances time. A request makes one replica call every 5 ms.
  func advance(_ span: TimeSpan) {
    let end = now + span
    while now < end {
      for port in ports { port.sendInputs() }
      replicas.advance(.milliseconds(5))
      for port in ports { port.deliverOutputs() }
      for id in timers.filter({ $0.value.due <= now }).keys.sorted() {
        timers.removeValue(forKey: id)?.body()
      }
    }
  }

  var now: Instant { replicas.now }

  func schedule(after delay: TimeSpan, _ body: @escaping () -> Void) -> () -> Void {
    lastTimer += 1
    timers[lastTimer] = (now + delay, body)
    return { [id = lastTimer] in self.timers[id] = nil }
  }

  func randomNumber() -> UInt64 { random.next() }
}
