import BinaryCodec
import ClientProtocol
import Determinism
import RaftTypes
import TestTraits
import Testing

@testable import KeyValueStore

@Suite("Leases, locks, names and numbers in the state")
struct CoordinationTests {
  private func raised() -> Store {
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
    guard case .lease(let lease) = outcome else { throw StoreRefusal.malformed }
    return lease.id
  }

  private func put(_ key: String, _ value: String = "", lease: LeaseID? = nil) -> Command {
    Command(.put(Put(key: bytes(key), value: bytes(value), lease: lease)))
  }

  @Test("on the first level none of it exists, and any lease may stand at a key")
  func firstLevel() {
    var store = Store()
    #expect(apply(&store, Command(.lease(.renew([])))) == .refused(.malformed))
    #expect(apply(&store, put("k", lease: LeaseID(5))) == .put(previous: nil))
  }

  @Test("a put with a lease that nobody granted is refused, alone and in a transaction")
  func unknownLease() {
    var store = raised()
    let unknown = CommandResult.Outcome.refused(.leaseNotFound(LeaseID(5)))
    #expect(apply(&store, put("k", lease: LeaseID(5))) == unknown)
    let step = Transaction.Step.put(Put(key: bytes("k"), value: [], lease: LeaseID(5)))
    let transaction = Transaction(compare: [], success: [step], failure: [])
    #expect(apply(&store, Command(.transaction(transaction))) == unknown)
    #expect(store.statistics.keys == 0)
  }

  @Test("the end of a lease deletes the keys that it has then, in one revision")
  func endsTogether() throws {
    var store = raised()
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

  @Test("an end that the leader saw is void when the lease was renewed before it in the log")
  func lateEnd() throws {
    var store = raised()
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
    var store = raised()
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

  @Test("those who stand at the lock a/b do not stand at the lock a")
  func locksInLocks() throws {
    var store = raised()
    let leases = [try grant(&store), try grant(&store)]
    _ = apply(&store, put("a/b/1", lease: leases[0]))
    _ = apply(&store, put("a/2", lease: leases[1]))
    var command = put("result", "x")
    command.lock = LockGuard(name: bytes("a"), token: store.revision)
    #expect(apply(&store, command) == .put(previous: nil))
    command.lock?.token = Revision(store.revision.number - 2)
    #expect(apply(&store, command) == .refused(.lockLost))
  }

  @Test("what a leader said in vain to be over is over for the next one by the log's clock")
  func calledInVain() throws {
    var store = raised()
    let lease = try grant(&store, 1000)
    #expect(store.leasesDue(at: 1200).isEmpty)
    // It was cut off, and its clock went on alone.
    #expect(store.leasesDue(at: 5000) == [lease])
    #expect(store.leasesDue(at: 1200).isEmpty)
    #expect(store.leasesDue(at: 1400) == [lease])
    // What every node is told of the clock takes no lease out of sight.
    _ = apply(&store, Command(.lease(.pass(clock: 9000, ended: []))))
    #expect(store.leasesDue(at: 9050) == [lease])
  }

  @Test("no lease comes behind the largest number")
  func lastLease() throws {
    var store = raised()
    _ = try grant(&store)
    #expect(store.leases(after: LeaseID(.max)).leases.isEmpty)
    #expect(store.leases(after: nil).leases.count == 1)
  }

  @Test("keys that are named come as they are named, at one revision")
  func namedKeys() throws {
    var store = raised()
    for key in ["a", "b", "c"] { _ = apply(&store, put(key, "v")) }
    let found = try store.read(["c", "x", "a"].map(bytes))
    #expect(found.items.map(\.key) == ["c", "a"].map(bytes))
    #expect(found.readRevision == store.revision && found.count == 2)
  }

  @Test("a named write whose condition fails is known as not done; its repetition hears the same")
  func failedCondition() {
    var store = raised()
    let range = KeyRange.key(bytes("k"))
    var write = Command(
      .transaction(
        Transaction(
          compare: [Comparison(range: range, relation: .notEqual, target: .version(0))],
          success: [.put(Put(key: bytes("k"), value: []))],
          failure: [.range(RangeQuery(range: range))])))
    write.key = OperationKey(name: bytes("op"), fingerprint: 1)
    let first = apply(&store, write)
    #expect(store.fate(of: bytes("op"), sentAgo: 0) == .notApplied)
    _ = apply(&store, put("k"))
    #expect(apply(&store, write) == first)
  }

  @Test("a named write is done once; another one under its name is refused")
  func once() {
    var store = raised()
    var add = Command(.add(Addition(key: bytes("n"), amount: 5)))
    add.key = OperationKey(name: bytes("op-1"), fingerprint: 1)
    #expect(apply(&store, add) == .added(5))
    #expect(apply(&store, add) == .added(5))
    add.key?.fingerprint = 2
    #expect(apply(&store, add) == .refused(.keyReused))
    #expect(store.fate(of: bytes("op-1"), sentAgo: 0) == .applied(store.revision))
    #expect(store.fate(of: bytes("op-2"), sentAgo: 0) == .unknown)
    #expect(store.fate(of: bytes("op-2"), sentAgo: 3_600_000) == .forgotten)
  }

  @Test("what was settled as not done is not done when its copy comes late")
  func settled() {
    var store = raised()
    var late = put("k")
    late.key = OperationKey(name: bytes("op"), fingerprint: 1)
    #expect(apply(&store, Command(.settle(bytes("op"), sentAgo: 10))) == .settled(.notApplied))
    #expect(apply(&store, late) == .refused(.settled))
    #expect(store.statistics.keys == 0)
  }

  @Test(
    "settling keeps to the bound on names, so that the state's snapshot can be read", .optimized)
  func settledTooMany() throws {
    var store = raised()
    let padding = String(repeating: "x", count: 240)
    let refused = (100_000..<300_000).count { number in
      apply(&store, Command(.settle(bytes("\(number)\(padding)"), sentAgo: 1)), time: 1)
        != .settled(.notApplied)
    }
    #expect(refused > 0 && refused < 50_000)
    #expect(try store.restored().stateHash == store.stateHash)
  }

  @Test("names are forgotten after ten minutes, not before")
  func forgotten() {
    var store = raised()
    var write = put("k")
    write.key = OperationKey(name: bytes("op"), fingerprint: 1)
    _ = apply(&store, write, time: 1000)
    for second in 2...601 as ClosedRange<UInt64> { store.idle(1, time: second * 1000) }
    #expect(store.fate(of: bytes("op"), sentAgo: 0) != .unknown)
    store.idle(1, time: 602_000)
    #expect(store.fate(of: bytes("op"), sentAgo: 0) == .unknown)
  }

  @Test("a leader with a wrong date makes nobody forget what was done")
  func wrongDate() {
    var store = raised()
    var add = Command(.add(Addition(key: bytes("n"), amount: 5)))
    add.key = OperationKey(name: bytes("op"), fingerprint: 1)
    #expect(apply(&store, add, time: 1000) == .added(5))
    store.idle(3, time: 400 * 86_400_000)
    #expect(apply(&store, add, time: 400 * 86_400_000) == .added(5))
  }

  @Test("only whole numbers are added to, and never past 64 bits")
  func numbers() {
    var store = raised()
    _ = apply(&store, put("text", "x"))
    _ = apply(&store, put("large", "\(Int64.max)"))
    #expect(
      apply(&store, Command(.add(Addition(key: bytes("text"), amount: 1)))) == .refused(.notANumber)
    )
    #expect(
      apply(&store, Command(.add(Addition(key: bytes("large"), amount: 1))))
        == .refused(.numberTooLarge))
    #expect(apply(&store, Command(.add(Addition(key: bytes("new"), amount: -3)))) == .added(-3))
  }

  @Test("all of it comes back from a snapshot")
  func restored() throws {
    var store = raised()
    let lease = try grant(&store)
    _ = apply(&store, put("k", lease: lease))
    var named = put("other")
    named.key = OperationKey(name: bytes("op"), fingerprint: 7)
    _ = apply(&store, named)
    _ = apply(&store, Command(.lease(.pass(clock: 700, ended: []))))
    var copy = try store.restored()
    #expect(copy.stateHash == store.stateHash && copy.snapshot == store.snapshot)
    for command in [Command(.lease(.revoke(lease))), named] {
      #expect(apply(&copy, command) == apply(&store, command))
    }
    #expect(copy.stateHash == store.stateHash && copy.statistics.keys == 1)
  }
}
