import BinaryCodec
import ClientProtocol
import Determinism
import RaftTypes
import TestTraits
import Testing

@testable import KeyValueStore

@Suite("Leases, locks, idempotency keys and counters")
struct CoordinationTests {
  private func makeStore() -> Store {
    var store = Store()
    _ = store.apply(
      Entry(
        position: LogPosition(term: Term(1), index: LogIndex(1)), logTime: .zero,
        payload: .level(.newest)))
    return store
  }

  private func apply(_ store: inout Store, _ command: Command, time: UInt64? = nil)
    -> CommandResult.Outcome
  {
    store.apply(next: command.encoded(), time: time).outcome
  }

  private func grant(_ store: inout Store, _ timeToLive: UInt64 = 10_000) throws -> LeaseID {
    let outcome = apply(&store, Command(.lease(.grant(id: nil, timeToLive: timeToLive))))
    guard case .lease(let lease) = outcome else { throw StoreRejection.malformed }
    return lease.id
  }

  private func put(_ key: String, _ value: String = "", lease: LeaseID? = nil) -> Command {
    Command(.put(Put(key: bytes(key), value: bytes(value), lease: lease)))
  }

  @Test("level 1 rejects lease commands and does not validate a key's lease")
  func firstLevel() {
    var store = Store()
    #expect(apply(&store, Command(.lease(.renew([])))) == .refused(.malformed))
    #expect(apply(&store, put("k", lease: LeaseID(5))) == .put(previous: nil))
  }

  @Test("a put with a lease that nobody granted is refused, alone and in a transaction")
  func unknownLease() {
    var store = makeStore()
    let unknown = CommandResult.Outcome.refused(.leaseNotFound(LeaseID(5)))
    #expect(apply(&store, put("k", lease: LeaseID(5))) == unknown)
    let step = Transaction.Step.put(Put(key: bytes("k"), value: [], lease: LeaseID(5)))
    let transaction = Transaction(compare: [], success: [step], failure: [])
    #expect(apply(&store, Command(.transaction(transaction))) == unknown)
    #expect(store.statistics.keys == 0)
  }

  @Test("revoking a lease deletes its current keys in one revision")
  func revokeDeletesKeys() throws {
    var store = makeStore()
    let (one, other) = (try grant(&store), try grant(&store))
    for key in ["a", "b", "c", "d"] { _ = apply(&store, put(key, lease: one)) }
    _ = apply(&store, put("b"))
    _ = apply(&store, put("c", lease: other))
    let before = store.revision
    _ = apply(&store, Command(.lease(.revoke(one))))
    #expect(store.revision == before.next)
    #expect(try store.read(RangeQuery(range: .all)).items.map(\.key) == [bytes("b"), bytes("c")])
    #expect(store.checkInvariants())
  }

  @Test("an expiry is ignored if a renewal precedes it in the log")
  func renewalBeforeExpiry() throws {
    var store = makeStore()
    let lease = try grant(&store, 1000)
    _ = apply(&store, put("k", lease: lease))
    _ = apply(&store, Command(.lease(.pass(clock: 1400, ended: []))))
    _ = apply(&store, Command(.lease(.renew([lease]))))
    _ = apply(&store, Command(.lease(.pass(clock: 1600, ended: [lease]))))
    #expect(store.statistics.keys == 1)
    _ = apply(&store, Command(.lease(.pass(clock: 3000, ended: [lease]))))
    #expect(store.statistics.keys == 0)
  }

  @Test("a write under a lock is refused once another holds it")
  func fencing() throws {
    var store = makeStore()
    let leases = [try grant(&store), try grant(&store)]
    for lease in leases { _ = apply(&store, put("job/\(lease.number)", lease: lease)) }
    let tokens = try store.read(RangeQuery(range: .prefix(bytes("job/")))).items.map(
      \.createRevision)
    func write(_ token: Revision) -> CommandResult.Outcome {
      var command = put("result", "x")
      command.lock = LockGuard(name: bytes("job"), token: token)
      return apply(&store, command)
    }
    #expect(write(tokens[0]) == .put(previous: nil))
    #expect(write(tokens[1]) == .refused(.lockLost))
    _ = apply(&store, Command(.lease(.revoke(leases[0]))))
    #expect(write(tokens[0]) == .refused(.lockLost))
    #expect(write(tokens[1]) == .put(previous: nil))
  }

  @Test("waiters for lock a/b are not waiters for lock a")
  func nestedLockNames() throws {
    var store = makeStore()
    let leases = [try grant(&store), try grant(&store)]
    _ = apply(&store, put("a/b/1", lease: leases[0]))
    _ = apply(&store, put("a/2", lease: leases[1]))
    var command = put("result", "x")
    command.lock = LockGuard(name: bytes("a"), token: store.revision)
    #expect(apply(&store, command) == .put(previous: nil))
    command.lock?.token = Revision(store.revision.number - 2)
    #expect(apply(&store, command) == .refused(.lockLost))
  }

  @Test("an uncommitted expiry does not affect when the next leader expires the lease")
  func uncommittedExpiry() throws {
    var store = makeStore()
    let lease = try grant(&store, 1000)
    #expect(store.leasesDue(at: 1200).isEmpty)
    // A partitioned leader's clock advances without being replicated.
    #expect(store.leasesDue(at: 5000) == [lease])
    #expect(store.leasesDue(at: 1200).isEmpty)
    #expect(store.leasesDue(at: 1400) == [lease])
    // Advancing the replicated clock must not hide a lease that is due.
    _ = apply(&store, Command(.lease(.pass(clock: 9000, ended: []))))
    #expect(store.leasesDue(at: 9050) == [lease])
  }

  @Test("listing leases after the maximum ID returns none")
  func lastLease() throws {
    var store = makeStore()
    _ = try grant(&store)
    #expect(store.leases(after: LeaseID(.max)).leases.isEmpty)
    #expect(store.leases(after: nil).leases.count == 1)
  }

  @Test("a multi-key read returns keys in request order at one revision")
  func multiKeyRead() throws {
    var store = makeStore()
    for key in ["a", "b", "c"] { _ = apply(&store, put(key, "v")) }
    let found = try store.read(["c", "x", "a"].map(bytes))
    #expect(found.items.map(\.key) == ["c", "a"].map(bytes))
    #expect(found.readRevision == store.revision && found.count == 2)
  }

  @Test("a failed conditional write counts as not applied; a retry gets the same result")
  func failedCondition() {
    var store = makeStore()
    let range = KeyRange.key(bytes("k"))
    var write = Command(
      .transaction(
        Transaction(
          compare: [Comparison(range: range, relation: .notEqual, target: .version(0))],
          success: [.put(Put(key: bytes("k"), value: []))],
          failure: [.range(RangeQuery(range: range))])))
    write.key = IdempotencyKey(name: bytes("op"), fingerprint: 1)
    let first = apply(&store, write)
    #expect(store.fate(of: bytes("op"), sentAgo: 0) == .notApplied)
    _ = apply(&store, put("k"))
    #expect(apply(&store, write) == first)
  }

  @Test("an idempotent write applies once; reusing its key for another is rejected")
  func idempotentWrite() {
    var store = makeStore()
    var add = Command(.add(Increment(key: bytes("n"), amount: 5)))
    add.key = IdempotencyKey(name: bytes("op-1"), fingerprint: 1)
    #expect(apply(&store, add) == .added(5))
    #expect(apply(&store, add) == .added(5))
    add.key?.fingerprint = 2
    #expect(apply(&store, add) == .refused(.keyReused))
    #expect(store.fate(of: bytes("op-1"), sentAgo: 0) == .applied(store.revision))
    #expect(store.fate(of: bytes("op-2"), sentAgo: 0) == .unknown)
    #expect(store.fate(of: bytes("op-2"), sentAgo: 3_600_000) == .forgotten)
  }

  @Test("a write that arrives after being settled as not applied is rejected")
  func settled() {
    var store = makeStore()
    var late = put("k")
    late.key = IdempotencyKey(name: bytes("op"), fingerprint: 1)
    #expect(apply(&store, Command(.settle(bytes("op"), sentAgo: 10))) == .settled(.notApplied))
    #expect(apply(&store, late) == .refused(.settled))
    #expect(store.statistics.keys == 0)
  }

  @Test(
    "settling respects the idempotency table limit, so the snapshot stays readable", .optimized)
  func settledTooMany() throws {
    var store = makeStore()
    let padding = String(repeating: "x", count: 240)
    let rejected = (100_000..<300_000).count { number in
      apply(&store, Command(.settle(bytes("\(number)\(padding)"), sentAgo: 1)), time: 1)
        != .settled(.notApplied)
    }
    #expect(rejected > 0 && rejected < 50_000)
    #expect(try store.restored().stateHash == store.stateHash)
  }

  @Test("idempotency keys expire after ten minutes, not before")
  func keyExpiry() {
    var store = makeStore()
    var write = put("k")
    write.key = IdempotencyKey(name: bytes("op"), fingerprint: 1)
    _ = apply(&store, write, time: 1000)
    for second in 2...601 as ClosedRange<UInt64> { store.idle(1, time: second * 1000) }
    #expect(store.fate(of: bytes("op"), sentAgo: 0) != .unknown)
    store.idle(1, time: 602_000)
    #expect(store.fate(of: bytes("op"), sentAgo: 0) == .unknown)
  }

  @Test("a jump in the leader's clock does not expire idempotency keys")
  func wrongDate() {
    var store = makeStore()
    var add = Command(.add(Increment(key: bytes("n"), amount: 5)))
    add.key = IdempotencyKey(name: bytes("op"), fingerprint: 1)
    #expect(apply(&store, add, time: 1000) == .added(5))
    store.idle(3, time: 400 * 86_400_000)
    #expect(apply(&store, add, time: 400 * 86_400_000) == .added(5))
  }

  @Test("increment rejects non-integers and 64-bit overflow")
  func numbers() {
    var store = makeStore()
    _ = apply(&store, put("text", "x"))
    _ = apply(&store, put("large", "\(Int64.max)"))
    #expect(
      apply(&store, Command(.add(Increment(key: bytes("text"), amount: 1))))
        == .refused(.notANumber)
    )
    #expect(
      apply(&store, Command(.add(Increment(key: bytes("large"), amount: 1))))
        == .refused(.numberTooLarge))
    #expect(apply(&store, Command(.add(Increment(key: bytes("new"), amount: -3)))) == .added(-3))
  }

  @Test("leases and idempotency keys survive a snapshot")
  func restored() throws {
    var store = makeStore()
    let lease = try grant(&store)
    _ = apply(&store, put("k", lease: lease))
    var idempotentPut = put("other")
    idempotentPut.key = IdempotencyKey(name: bytes("op"), fingerprint: 7)
    _ = apply(&store, idempotentPut)
    _ = apply(&store, Command(.lease(.pass(clock: 700, ended: []))))
    var copy = try store.restored()
    #expect(copy.stateHash == store.stateHash && copy.snapshot == store.snapshot)
    for command in [Command(.lease(.revoke(lease))), idempotentPut] {
      #expect(apply(&copy, command) == apply(&store, command))
    }
    #expect(copy.stateHash == store.stateHash && copy.statistics.keys == 1)
  }
}
