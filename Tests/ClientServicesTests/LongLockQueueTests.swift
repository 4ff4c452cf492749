import BinaryCodec
import ClientProtocol
import ClientServices
import Determinism
import KeyValueStore
import Testing

@Suite("Locks with many waiters")
struct LongLockQueueTests {
  private typealias Client = LockRequestResult

  private let node = CountingNode()
  private let services: ClientRequestDispatcher
  private let queue = LockQueue(Bytes("job".utf8), scope: .direct)
  private let outage = ClientError(.noQuorum, "", outcome: .notApplied, retryable: true)

  init() { services = ClientRequestDispatcher(port: node, environment: node) }

  private func join(
    _ number: UInt64, slots: Int = 1, as user: String? = nil, ownsLease: Bool = false,
    wait: TimeSpan? = nil
  ) -> Client {
    let (id, caller) = (LeaseID(number), user.map { Caller.user($0, password: 0) })
    if !ownsLease { node.apply(.lease(.grant(id: id, timeToLive: 9000))) }
    let acquisition = LockAcquisition(
      queue, slots: slots,
      lease: ownsLease ? .new(id, timeToLive: 9000, idempotencyKey: nil) : .existing(id))
    return Client(acquisition, .init(wait: wait), as: caller, services)
  }

  private func fill(_ count: UInt64, slots: Int = 1) -> [Client] {
    defer { node.advance() }
    return (1...count).map { join($0, slots: slots) }
  }

  private func revoke(_ number: Int) { node.apply(.lease(.revoke(LeaseID(UInt64(number))))) }

  private func work(during span: TimeSpan = .seconds(1), _ body: () -> Void = {}) -> Int {
    node.work = 0
    body()
    node.advance(span)
    return node.work
  }

  private func enableAuthentication() {
    let record = PasswordRecord(salt: [1], cost: 1, passes: 1, publicKey: [1])
    var changes: [AuthChange] = [
      .addUser("root", password: record), .grant(role: "root", to: "root"), .addRole("app"),
      .permit(role: "app", Permission(.readAndWrite, on: queue.query.range)), .enable,
    ]
    for user in ["ann", "bob"] {
      changes += [.addUser(user, password: nil), .grant(role: "app", to: user)]
    }
    node.apply(.auth(changes))
  }

  @Test("a withdrawal that times out is repeated less and less often, and succeeds afterwards")
  func withdrawalBacksOff() {
    let clients = fill(3)
    node.failure = ClientError(.timeout, "", outcome: .unknown, retryable: true)
    clients[1].context.end()
    node.advance(.seconds(1))
    let withBackoff = work(during: .seconds(1))
    #expect((1...2).contains(withBackoff))
    node.failure = nil
    revoke(1)
    node.advance(.seconds(3))
    #expect(clients[2].grant != nil)
  }

  @Test("waiters keep their positions if an overloaded node rejects their watches")
  func overload() {
    let clients = fill(3)
    node.endWatches(ClientError(.overloaded, "", outcome: .notApplied, retryable: true))
    node.advance(.seconds(5))
    revoke(1)
    node.advance(.seconds(5))
    #expect(clients.map(\.error) == [nil, nil, nil])
    #expect(clients.map { $0.grant != nil } == [true, true, false])
  }

  @Test("joining, an outage, a grant and canceling each take constant work per waiter")
  func linearWork() {
    let (count, each) = (150, 25)
    var clients: [Client] = []
    #expect(work { clients = fill(UInt64(count)) } < each * count)
    #expect(work(during: .seconds(600)) == 0)
    #expect(work { node.endWatches(outage) } < each * count)
    for number in 1...5 {
      #expect(work { revoke(number) } < each)
      #expect(clients[number].grant != nil && clients[number + 1].grant == nil)
    }
    #expect(work { clients[70].context.end() } < each)
    #expect(work { for client in clients { client.context.end() } } < each * count)
    #expect(node.store.statistics.keys == 1 && node.isIdle && services.openContexts == 0)
  }

  @Test("an idle observer does no work, and reports each leader of a long queue")
  func observer() {
    _ = fill(30)
    let context = RequestContext(services, caller: nil, timeout: .seconds(5))
    let observer = ElectionObserver(queue, .init(), in: context)
    var leaders: [UInt64?] = []
    func pull() {
      observer.next { event in
        guard case .changes(let changes) = event else { return }
        leaders += changes.map { $0.leader?.lease?.number }
        pull()
      }
    }
    _ = work(during: .zero, pull)
    #expect(work(during: .seconds(600)) == 0)
    _ = work { for number in [2, 1, 3] { revoke(number) } }
    #expect(leaders == [1, 3, 4])
  }

  @Test("leases are renewed together, and one that is denied does not hold up the others")
  func renewals() {
    enableAuthentication()
    for number in 1...30 as ClosedRange<UInt64> { _ = join(number, as: "ann", ownsLease: true) }
    node.advance()
    #expect(work(during: .seconds(3)) == 1 && node.renewed.count == 30)
    node.apply(.put(Put(key: [1], value: [], lease: LeaseID(9))))
    node.advance(.seconds(3))
    #expect(node.renewed.count == 30 + 28)
  }

  @Test("a semaphore admits one waiter when any holder releases", arguments: 1...3)
  func semaphore(leaving: Int) {
    let clients = fill(30, slots: 3)
    let mismatched = join(31, slots: 2)
    _ = work { revoke(leaving) }
    #expect(clients.map { $0.grant != nil } == (0..<30).map { $0 < 4 })
    #expect(mismatched.error?.code == .locked)
  }

  @Test("a waiter fails as soon as its lease ends, even if its turn has just come")
  func expiry() {
    let clients = fill(30)
    revoke(1)
    node.step()
    _ = work(during: .zero) { for number in [2, 20] { revoke(number) } }
    #expect(clients[1].error?.code == .leaseNotFound && clients[19].error?.code == .leaseNotFound)
    #expect(clients[2].grant != nil)
  }

  @Test("a revoked permission ends only that user's wait")
  func revokedPermission() {
    enableAuthentication()
    let clients = (1...30).map { join($0, as: $0 == 2 ? "bob" : "ann") }
    node.advance()
    _ = work { node.apply(.auth([.revoke(role: "app", from: "bob")])) }
    #expect(clients.compactMap(\.error?.code) == [.permissionDenied] && clients[1].error != nil)
    _ = work { for number in 1...2 { revoke(number) } }
    #expect(clients[2].grant != nil)
  }

  @Test("a repeated request that is abandoned keeps a holder's key, but not a waiter's")
  func abandonedReentry() {
    let clients = fill(30)
    _ = work { join(1).context.end() }
    #expect(node.store.statistics.keys == 30 && clients[1].grant == nil)
    _ = work { join(20).context.end() }
    #expect(node.store.statistics.keys == 29)
  }

  @Test("a request that does not wait names a blocking key, and leaves the queue")
  func blockingKey() {
    node.apply(.put(Put(key: Bytes("job/state".utf8), value: [])))
    _ = fill(30)
    let client = join(31, wait: .zero)
    node.advance()
    #expect(client.error?.message.contains("job/state") == true && node.store.statistics.keys == 31)
  }

  @Test("a queue of more than one page rejects new requests", arguments: [1, 2] as [UInt64])
  func tooLong(earlier: UInt64) {
    let clients = fill(earlier)
    for number in 1...5 {
      let value = Bytes(repeating: 0, count: 1 << 20)
      node.apply(.put(Put(key: Bytes("job/x\(number)".utf8), value: value)))
    }
    let client = join(3)
    for _ in 0..<2 { node.advance() }
    #expect(client.error == .queueTooLong && clients.allSatisfy { $0.error == nil })
  }
}
