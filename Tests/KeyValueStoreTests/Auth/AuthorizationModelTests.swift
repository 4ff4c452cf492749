import BinaryCodec
import ClientProtocol
import Determinism
import RaftTypes
import Testing

@testable import KeyValueStore

/// A brute-force authorizer that checks every short key over a small alphabet.
private struct ReferenceAuthorizer {
  let permissions: [Permission]

  /// All keys of up to three bytes. Range bounds have at most two, so any gap in the permissions
  /// contains one of these keys.
  static let keys: [Bytes] = {
    let letters: [UInt8] = [0, 1, 2, 0xff]
    var keys: [Bytes] = [[]]
    var last: [Bytes] = [[]]
    for _ in 0..<3 {
      last = last.flatMap { key in letters.map { key + [$0] } }
      keys += last
    }
    return keys
  }()

  static func contains(_ range: KeyRange, _ key: Bytes) -> Bool {
    switch range.end {
    case .single: key == range.start
    case .before(let end):
      !key.lexicographicallyPrecedes(range.start) && key.lexicographicallyPrecedes(end)
    case .unbounded: !key.lexicographicallyPrecedes(range.start)
    }
  }

  private func allows(_ matchesAccess: (Permission.Access) -> Bool, _ range: KeyRange) -> Bool {
    Self.keys.filter { Self.contains(range, $0) }.allSatisfy { key in
      permissions.contains { matchesAccess($0.access) && Self.contains($0.range, key) }
    }
  }

  func mayRead(_ range: KeyRange) -> Bool { allows(\.reads, range) }
  func mayWrite(_ range: KeyRange) -> Bool { allows(\.writes, range) }

  func allows(_ put: Put) -> Bool {
    mayWrite(.key(put.key)) && (!put.wantsPrevious || mayRead(.key(put.key)))
  }

  func allows(_ delete: Delete) -> Bool {
    mayWrite(delete.range) && (!delete.wantsPrevious || mayRead(delete.range))
  }

  func allows(_ transaction: Transaction) -> Bool {
    transaction.compare.allSatisfy { mayRead($0.range) }
      && [transaction.success, transaction.failure].allSatisfy { branch in
        branch.allSatisfy { step in
          switch step {
          case .put(let put): allows(put)
          case .delete(let delete): allows(delete)
          case .range(let query): mayRead(query.range)
          case .transaction(let inner): allows(inner)
          }
        }
      }
  }
}

private struct RequestGenerator {
  var random: SeededRandom

  mutating func key() -> Bytes {
    let letters: [UInt8] = [0, 1, 2, 0xff]
    let length = Int(random.next() % 2) + 1
    return (0..<length).map { _ in letters[Int(random.next() % 4)] }[...]
  }

  mutating func range() -> KeyRange {
    switch random.next() % 5 {
    case 0: return .key(key())
    case 1: return .prefix(key())
    case 2: return KeyRange(start: key(), end: .unbounded)
    case _:
      let (a, b) = (key(), key())
      return a.lexicographicallyPrecedes(b)
        ? KeyRange(start: a, end: .before(b)) : KeyRange(start: b, end: .before(a))
    }
  }

  mutating func flag() -> Bool { random.next() % 4 == 0 }

  mutating func step(_ depth: Int) -> Transaction.Step {
    switch random.next() % (depth > 0 ? 4 : 3) {
    case 0: .put(Put(key: key(), value: [], wantsPrevious: flag()))
    case 1: .delete(Delete(range: range(), wantsPrevious: flag()))
    case 2: .range(RangeQuery(range: range()))
    case _: .transaction(transaction(depth - 1))
    }
  }

  mutating func transaction(_ depth: Int) -> Transaction {
    Transaction(
      compare: flag() ? [Comparison(range: range(), relation: .equal, target: .version(0))] : [],
      success: (0..<(random.next() % 3)).map { _ in step(depth) },
      failure: (0..<(random.next() % 3)).map { _ in step(depth) })
  }
}

@Suite("The authorizer and a brute-force reference")
struct AuthorizationModelTests {
  @Test("agree on every transaction", arguments: 1...40 as ClosedRange<UInt64>)
  func transactions(seed: UInt64) {
    var generator = RequestGenerator(random: SeededRandom(seed: seed))
    // A later permission replaces an earlier one for the same range.
    var permissions: [Permission] = []
    for _ in 0..<(1 + generator.random.next() % 8) {
      let access = Permission.Access.allCases[Int(generator.random.next() % 3)]
      let permission = Permission(access, on: generator.range())
      guard !KeySpan(permission.range).isEmpty else { continue }
      permissions.removeAll { $0.range == permission.range }
      permissions.append(permission)
    }
    let oracle = ReferenceAuthorizer(permissions: permissions)
    let store = PermissionsTests.storeWithAuth(permissions)
    let ann = Caller.user("ann", password: PermissionsTests.number(of: "ann", in: store))
    var permitted = 0
    for _ in 0..<150 {
      let transaction = generator.transaction(2)
      let rejection = store.view().rejection(of: Command(.transaction(transaction), caller: ann))
      #expect((rejection == nil) == oracle.allows(transaction), "\(permissions)\n\(transaction)")
      if rejection == nil { permitted += 1 }
      let range = generator.range()
      let read = ClientRequest.read(RangeQuery(range: range), .stale)
      #expect((store.rejection(of: read, by: ann) == nil) == oracle.mayRead(range))
      let watch = ClientRequest.watch(WatchQuery(range: range))
      #expect((store.rejection(of: watch, by: ann) == nil) == oracle.mayRead(range))
    }
    // Guard against a vacuous pass in which everything is denied.
    #expect(permitted > 0)
  }
}
