import BinaryCodec
import Determinism

@testable import EtcdAPI

/// Valid requests on a few keys.
struct RandomRequests {
  static let leases: [Int64] = [0, 0, 5, 9, -3, -8]
  private static let keys = "abcdefghijkl".map { String($0) }

  private var dice: Dice
  private let largeSize: Int
  private var values = 0
  private var revision: Int64 = 1
  /// The keys that the request being built puts or deletes: it may not do both, nor put twice.
  private var put: Set<Int> = []
  private var deleted: Set<Int> = []
  /// How many more large values it may keep; more would exceed the limit of a log entry.
  private var keeps = 0

  init(seed: UInt64, largeSize: Int) {
    dice = Dice(seed: seed)
    self.largeSize = largeSize
  }

  private mutating func below(_ bound: Int) -> Int { Int(dice.below(UInt64(bound))) }
  private mutating func oneIn(_ count: Int) -> Bool { below(count) == 0 }
  private mutating func pick<Choice>(_ choices: [Choice]) -> Choice {
    choices[below(choices.count)]
  }

  /// Most keys get a large value.
  mutating func refill() -> [TxnRequest.Step] {
    Self.keys.compactMap { key in
      guard !oneIn(4) else { return nil }
      return .put(
        PutRequest(key: bytes(key), value: nextValue(size: largeSize), lease: pick(Self.leases)))
    }
  }

  mutating func request(at revision: Int64) -> TxnRequest.Step {
    (self.revision, put, deleted, keeps) = (revision, [], [], 3)
    return oneIn(4) ? step(depth: 2) : transaction(depth: 0)
  }

  /// Values differ in their first six bytes, in an order unrelated to their age.
  private mutating func nextValue(size: Int) -> Bytes {
    values += 1
    return value("\(100_000 + values * 7919 % 899_981)", size: size)
  }

  private mutating func transaction(depth: Int) -> TxnRequest.Step {
    let compare = (0..<below(3)).map { _ in comparison() }
    let success = (0..<below(7)).map { _ in step(depth: depth) }
    let failure = (0..<below(5)).map { _ in step(depth: depth) }
    return .transaction(if: compare, success, else: failure)
  }

  private mutating func step(depth: Int) -> TxnRequest.Step {
    switch below(12) {
    case 0...2:
      let index = below(Self.keys.count)
      guard !deleted.contains(index), put.insert(index).inserted else { break }
      var request = PutRequest(key: bytes(Self.keys[index]), wantsPrevious: oneIn(2))
      (request.keepsValue, request.keepsLease) = (keeps > 0 && oneIn(4), oneIn(4))
      if request.keepsValue { keeps -= 1 } else { request.value = nextValue(size: 6) }
      if !request.keepsLease { request.lease = pick(Self.leases) }
      return .put(request)
    case 3:
      let (span, indices) = keys(most: oneIn(3) ? 12 : 2)
      guard put.isDisjoint(with: indices) else { break }
      deleted.formUnion(indices)
      return .delete(DeleteRangeRequest(span: span, wantsPrevious: !oneIn(4)))
    case 4 where depth < 2: return transaction(depth: depth + 1)
    default: break
    }
    return .range(range())
  }

  private mutating func keys(most: Int) -> (KeySpan, Range<Int>) {
    let first = most > 2 && oneIn(2) ? 0 : below(Self.keys.count)
    guard !oneIn(4) else { return (span(Self.keys[first]), first..<first + 1) }
    let end = first + (oneIn(2) ? most : below(most))
    return (span(Self.keys[first], end < Self.keys.count ? Self.keys[end] : "\0"), first..<end)
  }

  private mutating func range() -> RangeRequest {
    var request = RangeRequest(span: keys(most: 12).0)
    request.limit = pick([0, 0, 0, 1, 2, 5, 7, -1, .max, 1 << 32])
    request.revision = pick([0, 0, 0, 0, 0, -1, revision, max(1, revision - 3)])
    (request.order, request.target) = (below(3), oneIn(2) ? 0 : below(5))
    (request.keysOnly, request.countOnly) = (oneIn(6), oneIn(12))
    let bounds = [0, 0, 0, -1, revision - 6, revision + 1]
    if oneIn(4) { request.modRevisions = .init(least: pick(bounds), most: pick(bounds)) }
    if oneIn(6) { request.createRevisions = .init(least: pick(bounds), most: pick(bounds)) }
    return request
  }

  private mutating func comparison() -> CompareRequest {
    let target = pick([0, 1, 2, 4, 4])
    let operands = target == 4 ? Self.leases + [-5, 7] : [0, 1, 2, revision - 4, revision]
    return CompareRequest(
      relation: below(4), target: target, span: keys(most: 2).0,
      numbers: [target + 4: pick(operands + [-1, -2, .min, .max])])
  }
}
