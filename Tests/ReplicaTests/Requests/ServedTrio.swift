import BinaryCodec
import ClientProtocol
import ClientServices
import Determinism
import KeyValueStore
import RaftCore
import RaftTypes
import Replica

/// Three replicas with the real services in front of each, on simulated time.
final class ServedTrio: ServiceEnvironment {
  /// What came out of a request so far.
  final class Outcome<Value> {
    var result: Result<Value, ClientError>?
    var value: Value? { try? result?.get() }
    var error: ClientError? { if case .failure(let error)? = result { error } else { nil } }
  }

  static let ann = Caller.user("ann", password: 0)

  var trio: Trio
  let leader: Int
  let follower: Int
  let other: Int
  private var ports: [TrioPort] = []
  private var timers: [Int: (due: Instant, body: () -> Void)] = [:]
  private var lastTimer = 0
  private var dice = Dice(seed: 1)

  /// With authentication: `ann` may use `a`, `websessions/` and `websessions-of/`.
  init() {
    let followers: [Int]
    (trio, leader, followers) = Trio.led()
    (follower, other) = (followers[0], followers[1])
    for number in 1...3 {
      ports.append(TrioPort(number, of: self))
      for peer in 1...3 where peer != number {
        trio.step(number, .peerLevel(NodeID(UInt64(peer)), .newest))
      }
    }
    _ = trio.call(leader, .raiseLevel(to: nil))
    pass(.milliseconds(60))
    let record = PasswordRecord(salt: [1], cost: 1, passes: 1, publicKey: [1])
    apply(
      .rights(
        [
          .addUser("root", password: record), .grant(role: "root", to: "root"),
          .addUser("ann", password: nil), .addRole("app"), .grant(role: "app", to: "ann"), .enable,
        ] + ["a", "websessions/", "websessions-of/"].map(Self.permit)))
    for port in ports { port.events = [] }
  }

  static func permit(_ prefix: String) -> RightsChange {
    .permit(role: "app", Permission(.readAndWrite, on: .prefix(Bytes(prefix.utf8))))
  }

  subscript(node: Int) -> TrioPort { ports[node - 1] }

  /// The state of the node that has applied the most.
  var store: Store {
    (1...3).map { trio[$0].replica.store }.max { $0.appliedIndex < $1.appliedIndex } ?? Store()
  }

  /// Contexts, timers and watches on all nodes.
  var leftovers: Int {
    (1...3).reduce(timers.count) {
      $0 + self[$1].services.openContexts + self[$1].port.subscriptionCount
        + trio[$1].replica.watchCount
    }
  }

  func context(at node: Int, as caller: Caller = ann, timeout: UInt64 = 5) -> RequestContext {
    RequestContext(self[node].services, caller: caller, timeout: .seconds(timeout))
  }

  /// Starts a request that ends with its result, as a protocol would, and lets it run for a moment.
  func run<Value>(
    _ context: RequestContext, for span: TimeSpan = .milliseconds(100),
    _ start: (RequestContext, @escaping Completion<Value>) -> Void
  ) -> Outcome<Value> {
    let outcome = Outcome<Value>()
    start(context) {
      outcome.result = $0
      context.end()
    }
    pass(span)
    return outcome
  }

  /// A write that needs no permission.
  @discardableResult
  func apply(_ operation: Command.Operation) -> CommandResult? {
    run(context(at: trio.leader ?? leader, as: .cluster)) {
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

  /// Time passes; each 5 ms a request gets one call further.
  func pass(_ span: TimeSpan) {
    let end = now + span
    while now < end {
      for port in ports { port.sendInputs() }
      trio.pass(.milliseconds(5))
      for port in ports { port.deliverOutputs() }
      for id in timers.filter({ $0.value.due <= now }).keys.sorted() {
        timers.removeValue(forKey: id)?.body()
      }
    }
  }

  var now: Instant { trio.now }

  func schedule(after delay: TimeSpan, _ body: @escaping () -> Void) -> () -> Void {
    lastTimer += 1
    timers[lastTimer] = (now + delay, body)
    return { [id = lastTimer] in self.timers[id] = nil }
  }

  func randomNumber() -> UInt64 { dice.next() }
}
