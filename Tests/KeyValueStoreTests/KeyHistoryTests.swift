import BinaryCodec
import ClientProtocol
import Determinism
import RaftTypes
import Testing

@testable import KeyValueStore

@Suite("Key history and the authors of revisions")
struct KeyHistoryTests {
  private static let everything = [Permission(.readAndWrite, on: .all)]
  private var store = PermissionsTests.storeWithAuth(everything)

  private mutating func run(_ operation: Command.Operation, by user: String? = "root") {
    _ = PermissionsTests.outcome(operation, by: user, in: &store)
  }

  private mutating func put(_ key: String, by user: String?, lease: LeaseID? = nil) {
    run(.put(Put(key: bytes(key), value: bytes("v"), lease: lease)), by: user)
  }

  private mutating func replaceAnn() {
    run(.auth([.removeUser("ann")]))
    run(
      .auth([.addUser("ann", password: PermissionsTests.record), .grant(role: "web", to: "ann")]))
  }

  private func history(_ range: KeyRange = .all, for user: String = "root") throws -> KeyHistoryPage
  {
    let caller = Caller.user(user, password: PermissionsTests.number(of: user, in: store))
    return try store.view().history(KeyHistoryQuery(range: range, limit: 100), for: caller)
  }

  private func authors(_ key: String) throws -> [RevisionAuthor] {
    try history(.key(bytes(key))).entries.map(\.author)
  }

  private let ann = RevisionAuthor.user("ann", isRemoved: false)
  private let formerAnn = RevisionAuthor.user("ann", isRemoved: true)
  private let root = RevisionAuthor.user("root", isRemoved: false)

  @Test("a later user with the same name is not blamed, also after a snapshot")
  mutating func reusedName() throws {
    put("k", by: "ann")
    run(.delete(Delete(range: .key(bytes("k")))))
    run(.auth([.removeUser("ann"), .removeUser("nobody")]))
    #expect(try authors("k") == [root, ann], "the rejected removal must not count")
    replaceAnn()
    store = try store.restored()
    put("k", by: "ann")
    #expect(try authors("k") == [ann, root, formerAnn])
    #expect(try history().entries.map(\.isDeletion) == [false, true, false])
  }

  @Test("the author is unknown below level 7 and without authentication")
  mutating func unknown() throws {
    store = PermissionsTests.storeWithAuth(Self.everything, level: FeatureLevel(6))
    put("k", by: "ann")
    #expect(!store.view().tables.contains { $0 is RevisionAuthorTable })
    store.raise(to: FeatureLevel(7))
    put("k", by: "ann")
    run(.auth([.disable]))
    put("k", by: "ann")
    put("k", by: nil)
    #expect(try authors("k") == [.unknown, .unknown, ann, .unknown])
  }

  @Test("a write that changes nothing does not take over the previous revision")
  mutating func noChange() throws {
    put("k", by: "ann")
    run(.delete(Delete(range: .key(bytes("missing")))))
    run(.lease(.grant(id: LeaseID(1), timeToLive: 1000)))
    run(.lease(.revoke(LeaseID(1))))
    #expect(try authors("k") == [ann])
  }

  @Test("a revoked lease is its user's write, and an expired one nobody's")
  mutating func leases() throws {
    for (key, id) in [("revoked", LeaseID(1)), ("expired", LeaseID(2))] {
      run(.lease(.grant(id: id, timeToLive: 1000)), by: "ann")
      put(key, by: "ann", lease: id)
    }
    run(.lease(.revoke(LeaseID(1))))
    let expiry = Command(.lease(.pass(clock: 9000, ended: [LeaseID(2)])), caller: .cluster)
    _ = store.apply(next: expiry.encoded())
    #expect(try authors("revoked") == [root, ann])
    #expect(try authors("expired") == [.leaseExpiry, ann])
  }

  @Test("authors survive a restore's revision jump")
  mutating func restore() throws {
    put("k", by: "ann")
    store = try store.restored()
    store.resume(at: 1_800_000_000)
    put("k", by: "root")
    store = try store.restored()
    #expect(try authors("k") == [root, ann])
  }

  @Test("authors take under four bytes a revision, and compaction frees them and removed users")
  mutating func size() throws {
    put("old", by: "ann")
    replaceAnn()
    for number in 0..<3000 { put("k", by: number % 2 == 0 ? "ann" : "root") }
    var writer = ByteWriter()
    store.view().authors.forEachItem { $0(&writer) }
    #expect(writer.count < 3000 * 3 && store.view().authors.itemCount == 3 + 3)
    run(.compact(store.revision))
    #expect(store.view().authors.itemCount == 2 + 1)
    #expect(try authors("old") == [.unknown])
    #expect(try authors("k") == [root])

    // A restored node gives the freed ID to the same user.
    replaceAnn()
    var copy = try store.restored()
    let write = Command.Operation.put(Put(key: bytes("k"), value: []))
    run(write, by: "ann")
    _ = PermissionsTests.outcome(write, by: "ann", in: &copy)
    #expect(copy.stateHash == store.stateHash && copy.snapshot == store.snapshot)
    #expect(try authors("k") == [ann, root])
  }

  @Test("the author is part of the state hash")
  mutating func hashed() {
    var other = store
    let write = Command.Operation.put(Put(key: bytes("k"), value: []))
    run(write, by: "ann")
    _ = PermissionsTests.outcome(write, by: "root", in: &other)
    #expect(other.keyHash == store.keyHash && other.stateHash != store.stateHash)
  }

  @Test("a restricted user sees only readable keys, and is denied if there are none")
  mutating func permissions() throws {
    store = PermissionsTests.storeWithAuth([
      Permission(.read, on: .prefix(bytes("a/b/"))), Permission(.write, on: .all),
    ])
    for key in ["a/a", "a/b/1", "a/c"] { put(key, by: "root") }
    let page = try history(.prefix(bytes("a/")), for: "ann")
    #expect(page.isPartial && page.entries.map(\.item.key) == [bytes("a/b/1")])
    #expect(try !history(.prefix(bytes("a/b/")), for: "ann").isPartial)
    let caller = Caller.user("ann", password: 0)
    let (before, after) = (bytes("a/b/"), bytes("a/b0"))
    for range in [.key(bytes("a/a")), .key(after), KeyRange(start: [], end: .before(before))] {
      let request = ClientRequest.examine(.history(.init(range: range, limit: 1)), .linearizable)
      #expect(store.rejection(of: request, by: caller) == .forbidden(.read))
    }
  }

  @Test("pages list exactly the uncompacted changes of random writes", arguments: 0..<20)
  func pages(seed: Int) throws {
    var random = SeededRandom(seed: UInt64(seed))
    func number(below limit: UInt64) -> UInt64 { random.next() % limit }
    var store = Store(bulkDeleteThreshold: 3)
    var (log, compacted) = ([(revision: UInt64, key: String, isPut: Bool)](), UInt64(0))
    for _ in 0..<(seed == 0 ? 2500 : 300) {
      let (folder, kind) = ("\(number(below: 3))/", number(below: 100))
      let key = folder + "\(number(below: 8))"
      if kind < 80 {
        log.append((store.put(key, "v").revision.number, key, true))
      } else if kind < 99 || seed == 0 {
        let range: KeyRange = kind < 92 ? .key(bytes(key)) : .prefix(bytes(folder))
        let keys = try store.read(RangeQuery(range: range)).items.map(\.key)
        let revision = store.delete(range).revision.number
        log += keys.map { (revision, String(decoding: $0, as: UTF8.self), false) }
      } else {
        compacted += number(below: store.revision.number - compacted + 1)
        store.apply(.compact(Revision(compacted)))
      }
    }
    let retained = log.filter { change in
      guard change.revision < compacted else { return true }
      let next = log.first { $0.key == change.key && $0.revision > change.revision }
      return change.isPut && next?.revision ?? .max > compacted
    }.sorted { ($1.revision, $0.key) < ($0.revision, $1.key) }
    for (prefix, limit) in [("", 50), ("1/", 7), ("2/3", 1)] as [(String, UInt32)] {
      var query = KeyHistoryQuery(range: .prefix(bytes(prefix)), limit: limit)
      var found: [String] = []
      while true {
        let page = try store.view().history(query, for: nil)
        for entry in page.entries {
          let key = String(decoding: entry.item.key, as: UTF8.self)
          found.append("\(entry.item.modRevision.number) \(key) \(!entry.isDeletion)")
        }
        guard page.more, let last = page.entries.last?.item else { break }
        (query.revision, query.after) = (last.modRevision, last.key)
      }
      let expected = retained.filter { $0.key.hasPrefix(prefix) }
      #expect(found == expected.map { "\($0.revision) \($0.key) \($0.isPut)" })
    }
  }
}
