import BinaryCodec
import ClientProtocol
import Determinism
import RaftTypes
import Testing

@testable import KeyValueStore

@Suite("Users, roles and permissions")
struct PermissionsTests {
  static let record = PasswordRecord(
    salt: bytes("salt"), cost: 1, passes: 1, publicKey: bytes("public"))

  /// Returns a store with authentication enabled and two users: root, and `ann` with `permissions`.
  static func storeWithAuth(_ permissions: [Permission] = [], level: FeatureLevel = .newest)
    -> Store
  {
    var store = Store()
    store.tombstoneLimit = 100
    store.raise(to: level)
    let changes: [AuthChange] =
      [
        .addUser("root", password: record), .grant(role: "root", to: "root"),
        .addUser("ann", password: record), .addRole("web"), .grant(role: "web", to: "ann"),
      ] + permissions.map { .permit(role: "web", $0) } + [.enable]
    #expect(store.apply(.auth(changes)).outcome == .authChanged)
    return store
  }

  static func number(of user: String, in store: Store) -> UInt64 {
    store.auth.user(named: user)?.passwordVersion ?? 0
  }

  static func outcome(
    _ operation: Command.Operation, by user: String?, in store: inout Store,
    key: IdempotencyKey? = nil, lock: LockGuard? = nil
  ) -> CommandResult.Outcome {
    let caller = user.map { Caller.user($0, password: number(of: $0, in: store)) }
    return store.apply(
      next: Command(operation, key: key, lock: lock, caller: caller).encoded()
    ).outcome
  }

  private func put(_ key: String, previous: Bool = false) -> Command.Operation {
    .put(Put(key: bytes(key), value: bytes("v"), wantsPrevious: previous))
  }

  private static let own = Permission(.readAndWrite, on: .prefix(bytes("a/")))

  @Test("anonymous calls are rejected, root is allowed, and users are limited by role")
  func basics() {
    var store = Self.storeWithAuth([Self.own])
    #expect(Self.outcome(put("a/1"), by: nil, in: &store) == .refused(.notSignedIn))
    #expect(Self.outcome(put("x"), by: "root", in: &store) == .put(previous: nil))
    #expect(Self.outcome(put("a/1"), by: "ann", in: &store) == .put(previous: nil))
    #expect(Self.outcome(put("b"), by: "ann", in: &store) == .refused(.forbidden(.write)))
    #expect(Self.outcome(put("a"), by: "bob", in: &store) == .refused(.signInAgain))
    let read = ClientRequest.read(RangeQuery(range: .prefix(bytes("a/"))), .linearizable)
    let ann = Caller.user("ann", password: Self.number(of: "ann", in: store))
    #expect(store.rejection(of: read, by: ann) == nil)
    #expect(store.rejection(of: read, by: nil) == .notSignedIn)
    let all = ClientRequest.read(RangeQuery(range: .all), .linearizable)
    #expect(store.rejection(of: all, by: ann) == .forbidden(.read))
    #expect(store.rejection(of: .takeSnapshot, by: ann) == .forbidden(.everything))
    #expect(store.rejection(of: .takeSnapshot, by: .cluster) == nil)
  }

  @Test("a password change invalidates requests made with the old password")
  func passwords() {
    var store = Self.storeWithAuth([Self.own])
    let old = Caller.user("ann", password: Self.number(of: "ann", in: store))
    let change = AuthChange.setPassword("ann", Self.record)
    #expect(
      Self.outcome(.auth([change]), by: "ann", in: &store) == .refused(.forbidden(.everything)))
    #expect(Self.outcome(.auth([change]), by: "root", in: &store) == .authChanged)
    let late = store.apply(next: Command(put("a/1"), caller: old).encoded())
    #expect(late.outcome == .refused(.signInAgain))
    #expect(Self.outcome(put("a/1"), by: "ann", in: &store) == .put(previous: nil))
  }

  @Test("no change can lock root out")
  func lockedOut() {
    var store = Store(bulkDeleteThreshold: 100)
    func change(_ changes: AuthChange...) -> CommandResult.Outcome {
      Self.outcome(.auth(changes), by: "root", in: &store)
    }
    #expect(change(.enable) == .refused(.auth(.noRoot)))
    #expect(change(.addUser("root", password: nil)) == .authChanged)
    #expect(change(.enable) == .refused(.auth(.rootLacksRole)))
    #expect(change(.grant(role: "root", to: "root")) == .authChanged)
    #expect(change(.enable) == .refused(.auth(.rootLacksPassword)))
    #expect(change(.setPassword("root", Self.record), .enable) == .authChanged)
    #expect(change(.removeUser("root")) == .refused(.auth(.rootIsNeeded)))
    #expect(change(.revoke(role: "root", from: "root")) == .refused(.auth(.rootIsNeeded)))
    #expect(change(.setPassword("root", nil)) == .refused(.auth(.rootIsNeeded)))
    #expect(change(.disable, .removeUser("root")) == .authChanged)
    #expect(!store.requiresAuthentication)
  }

  @Test("the keys of a lease count when it is used, renewed or ended")
  func leases() {
    var store = Self.storeWithAuth([Self.own])
    let grant = Command.Operation.lease(.grant(id: LeaseID(50), timeToLive: 60_000))
    _ = Self.outcome(grant, by: "ann", in: &store)
    let mine = Put(key: bytes("a/1"), value: [], lease: LeaseID(50))
    #expect(Self.outcome(.put(mine), by: "ann", in: &store) == .put(previous: nil))
    #expect(
      Self.outcome(.lease(.renew([LeaseID(50)])), by: "ann", in: &store) == .renewed([60_000]))
    let foreign = Put(key: bytes("b"), value: [], lease: LeaseID(50))
    _ = Self.outcome(.put(foreign), by: "root", in: &store)
    for operation: Command.Operation in [
      .put(mine), .lease(.renew([LeaseID(50)])), .lease(.revoke(LeaseID(50))),
    ] {
      #expect(Self.outcome(operation, by: "ann", in: &store) == .refused(.forbidden(.write)))
    }
  }

  @Test(
    "at level 3 an idempotency key is its first user's, and permissions precede a remembered result"
  )
  func idempotencyKeys() {
    var store = Self.storeWithAuth([Self.own], level: FeatureLevel(3))
    let write = put("a/1", previous: true)
    let key = IdempotencyKey(name: bytes("once"), of: write)
    #expect(Self.outcome(write, by: "ann", in: &store, key: key) == .put(previous: nil))
    #expect(
      Self.outcome(write, by: "root", in: &store, key: key) == .refused(.forbidden(.ownership)))
    #expect(
      Self.outcome(.settle(bytes("once"), sentAgo: 0), by: "root", in: &store)
        == .refused(.forbidden(.ownership)))
    _ = Self.outcome(.auth([.revoke(role: "web", from: "ann")]), by: "root", in: &store)
    #expect(Self.outcome(write, by: "ann", in: &store, key: key) == .refused(.forbidden(.write)))
  }

  @Test("a snapshot brings users, roles and owners along, and no password")
  func snapshot() throws {
    var store = Self.storeWithAuth([
      Self.own, Permission(.read, on: KeyRange(start: [], end: .unbounded)),
    ])
    let write = put("a/1")
    _ = Self.outcome(
      write, by: "ann", in: &store, key: IdempotencyKey(name: bytes("once"), of: write))
    _ = Self.outcome(.session(.open(timeToLive: 60_000)), by: "ann", in: &store)
    var decoder = SnapshotDecoder()
    try decoder.consume(store.snapshot[...])
    let copy = try decoder.finish(stateHash: store.stateHash)
    #expect(copy.snapshot == store.snapshot)
    #expect(copy.auth(for: .cluster) == store.auth(for: .cluster))
  }

  @Test("auth commands and the auth table require level 3")
  func level() {
    var store = Store()
    store.raise(to: FeatureLevel(2))
    let hash = store.stateHash
    #expect(store.view().tables.count == 7)
    #expect(store.apply(.auth([.addRole("web")])).outcome == .refused(.malformed))
    #expect(store.stateHash != hash)
    store.raise(to: FeatureLevel(3))
    #expect(store.apply(.auth([.addRole("web")])).outcome == .authChanged)
  }
}
