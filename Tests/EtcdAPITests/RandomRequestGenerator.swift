import BinaryCodec
import Determinism

@testable import EtcdAPI

/// Generates random valid requests on a small set of keys.
struct RandomRequestGenerator {
  static let leases: [Int64] = [0, 0, 5, 9, -3, -8]
  private static let keys = "abcdefghijkl".map { String($0) }

  private var random: SeededRandom
  private let largeSize: Int
  private var valueCount = 0
  private var revision: Int64 = 1
  /// The keys that the request being built puts or deletes: it may not do both, nor put twice.
  private var put: Set<Int> = []
  private var deleted: Set<Int> = []
  /// The number of further `ignore_value` puts allowed in this request. More large values would
  /// exceed the size limit of a log entry.
  private var ignoreValueBudget = 0

  init(seed: UInt64, largeSize: Int) {
    random = SeededRandom(seed: seed)
    self.largeSize = largeSize
  }

  private mutating func below(_ bound: Int) -> Int { Int(random.below(UInt64(bound))) }
  private mutating func oneIn(_ count: Int) -> Bool { below(count) == 0 }
  private mutating func pick<Choice>(_ choices: [Choice]) -> Choice {
    choices[below(choices.count)]
  }

  /// Returns puts that give about three quarters of the keys a large value.
  mutating func refill() -> [TxnRequest.Step] {
    Self.keys.compactMap { key in
      guard !oneIn(4) else { return nil }
      return .put(
        PutRequest(key: bytes(key), value: nextValue(size: largeSize), lease: pick(Self.leases)))
    }
  }

  mutating func request(at revision: Int64) -> TxnRequest.Step {
    (self.revision, put, deleted, ignoreValueBudget) = (revision, [], [], 3)
    return oneIn(4) ? step(depth: 2) : transaction(depth: 0)
  }

  /// Values differ in their first six bytes, in an order unrelated to their age.
  private mutating func nextValue(size: Int) -> Bytes {
    valueCount += 1
    return value("\(100_000 + valueCount * 7919 % 899_981)", size: size)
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
      (request.ignoreValue, request.ignoreLease) = (ignoreValueBudget > 0 && oneIn(4), oneIn(4))
      if request.ignoreValue { ignoreValueBudget -= 1 } else { request.value = nextValue(size: 6) }
      if !request.ignoreLease { request.lease = pick(Self.leases) }
      return .put(request)
    case 3:
      let (span, indices) = keys(maxCount: oneIn(3) ? 12 : 2)
      guard put.isDisjoint(with: indices) else { break }
      deleted.formUnion(indices)
      return .delete(DeleteRangeRequest(span: span, wantsPrevious: !oneIn(4)))
    case 4 where depth < 2: return transaction(depth: depth + 1)
    default: break
    }
    return .range(range())
  }

  private mutating func keys(maxCount: Int) -> (KeySpan, Range<Int>) {
    let first = maxCount > 2 && oneIn(2) ? 0 : below(Self.keys.count)
    guard !oneIn(4) else { return (span(Self.keys[first]), first..<first + 1) }
    let end = first + (oneIn(2) ? maxCount : below(maxCount))
    return (span(Self.keys[first], end < Self.keys.count ? Self.keys[end] : "\0"), first..<end)
  }

  private mutating func range() -> RangeRequest {
    var request = RangeRequest(span: keys(maxCount: 12).0)
    request.limit = pick([0, 0, 0, 1, 2, 5, 7, -1, .max, 1 << 32])
    request.revision = pick([0, 0, 0, 0, 0, -1, revision, max(1, revision - 3)])
    (request.order, request.target) = (below(3), oneIn(2) ? 0 : below(5))
    (request.keysOnly, request.countOnly) = (oneIn(6), oneIn(12))
    let bounds = [0, 0, 0, -1, revision - 6, revision + 1]
    if oneIn(4) { request.modRevisions = .init(minimum: pick(bounds), maximum: pick(bounds)) }
    if oneIn(6) { request.createRevisions = .init(minimum: pick(bounds), maximum: pick(bounds)) }
    return request
  }

  private mutating func comparison() -> CompareRequest {
    let target = pick([0, 1, 2, 4, 4])
    let operands = target == 4 ? Self.leases + [-5, 7] : [0, 1, 2, revision - 4, revision]
    return CompareRequest(
      relation: below(4), target: target, span: keys(maxCount: 2).0,
      operands: SIMD8(repeating: pick(operands + [-1, -2, .min, .max])))
  }
}
