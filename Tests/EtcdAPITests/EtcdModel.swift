import BinaryCodec

@testable import EtcdAPI

/// A reference model of etcd's KV semantics, with a copy of all keys per revision and no limits.
/// Responses use the same text format as `KVClient`.
struct EtcdModel {
  struct Item {
    var key: Bytes
    var value: Bytes
    var create: Int64
    var mod: Int64
    var version: Int64
    var lease: Int64

    var text: String {
      let label = String(decoding: value.prefix(6), as: UTF8.self)
      return "\(String(decoding: key, as: UTF8.self))=\(label)/\(value.count)"
        + " c\(create) m\(mod) v\(version) l\(lease)"
    }
  }

  private struct MissingKeyError: Error {}

  /// The keys at revision 1, 2 and so on.
  private var history: [[Bytes: Item]] = [[:]]
  private var current: [Bytes: Item] = [:]
  private var hasWritten = false

  var revision: Int64 { Int64(history.count) + (hasWritten ? 1 : 0) }

  mutating func run(_ step: TxnRequest.Step) -> String {
    var next = self
    guard let text = try? next.perform(step, isNested: false) else {
      return "error invalidArgument: etcdserver: key not found"
    }
    if next.hasWritten { next.history.append(next.current) }
    next.hasWritten = false
    self = next
    return text
  }

  private mutating func perform(_ step: TxnRequest.Step, isNested: Bool) throws -> String {
    switch step {
    case .none: throw MissingKeyError()
    case .range(let request): return read(request)
    case .put(let put):
      let old = current[put.key]
      if old == nil, put.ignoreValue || put.ignoreLease { throw MissingKeyError() }
      hasWritten = true
      current[put.key] = Item(
        key: put.key, value: put.ignoreValue ? old?.value ?? [] : put.value,
        create: old?.create ?? revision, mod: revision, version: (old?.version ?? 0) + 1,
        lease: put.ignoreLease ? old?.lease ?? 0 : put.lease)
      return "put@\(revision) \([old].compactMap { put.wantsPrevious ? $0?.text : nil })"
    case .delete(let delete):
      let old = Self.items(delete.span, in: current)
      for item in old { (current[item.key], hasWritten) = (nil, true) }
      return "delete@\(revision) \(old.count) \(delete.wantsPrevious ? old.map(\.text) : [])"
    case .transaction(let request):
      let succeeded = request.compare.allSatisfy(holds)
      var responses: [String] = []
      for step in succeeded ? request.success : request.failure {
        responses.append(try perform(step, isNested: true))
      }
      return "txn@\(isNested ? 0 : revision) \(succeeded) (\(responses.joined(separator: "; ")))"
    }
  }

  private static func items(_ span: KeySpan, in state: [Bytes: Item]) -> [Item] {
    state.values.filter { item in
      if span.end.isEmpty { return item.key == span.key }
      return !item.key.lexicographicallyPrecedes(span.key)
        && (span.end == [0] || item.key.lexicographicallyPrecedes(span.end))
    }.sorted { $0.key.lexicographicallyPrecedes($1.key) }
  }

  /// Evaluates the comparison against the state before the transaction.
  private func holds(_ comparison: CompareRequest) -> Bool {
    let found = Self.items(comparison.span, in: history[history.count - 1])
    let missing = Item(key: [], value: [], create: 0, mod: 0, version: 0, lease: 0)
    let operand = comparison.operands[comparison.target]
    return (found.isEmpty ? [missing] : found).allSatisfy { item in
      let stored = [item.version, item.create, item.mod, 0, item.lease][comparison.target]
      let results = [stored == operand, stored > operand, stored < operand, stored != operand]
      return results[comparison.relation]
    }
  }

  private func read(_ request: RangeRequest) -> String {
    let state = request.revision > 0 ? history[Int(request.revision) - 1] : current
    let all = Self.items(request.span, in: state)
    func admits(_ bounds: RangeRequest.RevisionBounds, _ number: Int64) -> Bool {
      (bounds.minimum == 0 || number >= bounds.minimum)
        && (bounds.maximum == 0 || number <= bounds.maximum)
    }
    func precedes(_ a: Item, _ b: Item) -> Bool {
      switch request.target {
      case 0: a.key.lexicographicallyPrecedes(b.key)
      case 1: a.version < b.version
      case 2: a.create < b.create
      case 3: a.mod < b.mod
      default: a.value.prefix(6).lexicographicallyPrecedes(b.value.prefix(6))
      }
    }
    var items = all.filter {
      !request.countOnly && admits(request.modRevisions, $0.mod)
        && admits(request.createRevisions, $0.create)
    }
    items.sort { request.order == 2 ? precedes($1, $0) : precedes($0, $1) }
    let more = request.limit > 0 && items.count > request.limit
    if more { items.removeSubrange(Int(request.limit)...) }
    if request.keysOnly { for index in items.indices { items[index].value = [] } }
    return "range@\(revision) \(items.map(\.text)) more=\(more) count=\(all.count)"
  }
}
