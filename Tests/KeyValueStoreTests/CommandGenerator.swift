import ClientProtocol
import Determinism

/// Generates random commands over a small key space, so that they often touch the same keys. The
/// keys include shared prefixes, zero bytes and long runs of one byte.
struct CommandGenerator {
  var random: SeededRandom
  let keyCount: UInt64

  init(seed: UInt64, keys: UInt64) {
    random = SeededRandom(seed: seed)
    keyCount = keys
  }

  mutating func key() -> [UInt8] {
    let number = random.below(keyCount)
    switch number % 7 {
    case 0: return Array("k\(number)".utf8)
    case 1: return Array("a/long/prefix/that/keys/share/\(number / 10)".utf8)
    case 2: return Array(repeating: 0xff, count: Int(number % 12))
    case 3: return Array(repeating: 0, count: Int(number % 12))
    case 4: return Array("a/long".utf8) + [UInt8(number % 256), 0, 0, 0]
    case 5: return Array("a/long/prefix/that/keys/share/and/go/on/\(number)".utf8)
    default: return [UInt8(number % 256)]
    }
  }

  mutating func value() -> [UInt8] {
    let count = random.chance(1, in: 20) ? 300 : Int(random.below(12))
    return (0..<count).map { _ in UInt8(random.below(4)) }
  }

  mutating func range() -> KeyRange {
    switch random.below(6) {
    case 0, 1: return .key(key()[...])
    case 2: return .prefix(key().prefix(Int(random.below(6))))
    case 3: return .all
    case 4: return KeyRange(start: key()[...], end: .unbounded)
    default: return KeyRange(start: key()[...], end: .before(key()[...]))
    }
  }

  mutating func revision(near newest: UInt64) -> Revision {
    let back = random.below(30)
    return Revision(newest + 2 > back ? newest + 2 - back : 0)
  }

  mutating func query(near newest: UInt64) -> RangeQuery {
    var query = RangeQuery(range: range())
    if random.chance(1, in: 2) { query.revision = revision(near: newest) }
    query.order = random.chance(1, in: 2) ? .ascending : .descending
    if random.chance(1, in: 5) { query.content = .keysOnly }
    if random.chance(1, in: 8) { query.content = .countOnly }
    if random.chance(1, in: 3) { query.limit = UInt32(random.below(8)) }
    if random.chance(1, in: 3) { query.maxBytes = UInt32(random.below(120)) }
    if random.chance(1, in: 3) { query.after = key()[...] }
    return query
  }

  mutating func put() -> Put {
    Put(
      key: key()[...], value: value()[...],
      lease: random.chance(1, in: 5) ? LeaseID(1 + random.below(3)) : nil,
      wantsPrevious: random.chance(1, in: 3))
  }

  mutating func delete() -> Delete {
    let range = random.chance(4, in: 5) ? KeyRange.key(key()[...]) : range()
    return Delete(range: range, wantsPrevious: random.chance(1, in: 3))
  }

  mutating func comparison(near newest: UInt64) -> Comparison {
    let target: Comparison.Target
    switch random.below(5) {
    case 0: target = .version(random.below(4))
    case 1: target = .createRevision(random.chance(1, in: 2) ? Revision(0) : revision(near: newest))
    case 2: target = .modRevision(random.chance(1, in: 2) ? Revision(0) : revision(near: newest))
    case 3: target = .value(value()[...])
    default: target = .lease(random.below(3))
    }
    let relations: [Comparison.Relation] = [.equal, .notEqual, .less, .greater]
    return Comparison(range: range(), relation: relations[Int(random.below(4))], target: target)
  }

  mutating func transaction(near newest: UInt64, depth: Int = 0) -> Transaction {
    var transaction = Transaction(compare: [], success: [], failure: [])
    for _ in 0..<random.below(3) { transaction.compare.append(comparison(near: newest)) }
    for _ in 0..<random.below(4) {
      transaction.success.append(step(near: newest, depth: depth))
    }
    for _ in 0..<random.below(4) {
      transaction.failure.append(step(near: newest, depth: depth))
    }
    return transaction
  }

  private mutating func step(near newest: UInt64, depth: Int) -> Transaction.Step {
    switch random.below(depth < 2 ? 8 : 7) {
    case 0...3: return .put(put())
    case 4: return .delete(Delete(range: .key(key()[...]), wantsPrevious: random.chance(1, in: 2)))
    case 5:
      var query = query(near: newest)
      if random.chance(3, in: 4) { query.revision = nil }
      return .range(query)
    case 6: return .delete(delete())
    default: return .transaction(transaction(near: newest, depth: depth + 1))
    }
  }

  mutating func operation(near newest: UInt64) -> Command.Operation {
    switch random.below(20) {
    case 0...11: return .put(put())
    case 12...14: return .delete(delete())
    case 15...18: return .transaction(transaction(near: newest))
    default:
      let back = random.below(25)
      return .compact(Revision(newest + 2 > back ? newest + 2 - back : 0))
    }
  }
}
