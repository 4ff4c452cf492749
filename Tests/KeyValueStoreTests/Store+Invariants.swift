import Testing

@testable import KeyValueStore

extension Store {
  /// Checks the store's incrementally maintained counters and hashes against its records.
  func checkInvariants() -> Bool {
    let (live, history) = (contents.live.all, contents.superseded)
    let deleted = contents.deletions.flatMap { $0.keys.all }
    return contents.live.checkInvariants() && contents.tombstones.checkInvariants()
      && contents.deletions.allSatisfy { $0.keys.count > 0 && $0.keys.checkInvariants() }
      && contents.deletions.stats.records == deleted.count
      && contents.deletions.stats.bytes == deleted.reduce(0) { $0 + $1.byteCount }
      && live.allSatisfy { !$0.isTombstone } && contents.tombstones.all.allSatisfy(\.isTombstone)
      && contents.recordHash == (live + history + deleted).reduce(0) { $0 &+ $1.stateHash }
      && contents.liveBytes == live.reduce(0) { $0 + $1.byteCount }
      && contents.historyBytes == history.reduce(0) { $0 + $1.byteCount }
      && contents.historyCount == history.count && garbage.count == history.count
  }
}

extension StoreView {
  /// All tombstones and superseded key versions.
  var superseded: [VersionRecord] {
    tombstones.all
      + (live.all + tombstones.all + deletions.flatMap { $0.keys.all }).flatMap {
        newest in
        Array(
          sequence(state: newest) { record in
            guard let older = predecessor(of: record) else { return nil }
            record = older
            return older
          })
      }
  }
}

extension KeyValueBTree {
  /// All records, collected by traversing the nodes without a cursor.
  var all: [VersionRecord] { Self.records(of: root) }

  private static func records(of node: BTreeNode) -> [VersionRecord] {
    node.isLeaf
      ? (0..<node.count).map { node.records[$0] }
      : (0..<node.count).flatMap { records(of: node.children[$0]) }
  }

  func checkInvariants() -> Bool {
    let records = all
    let ordered = zip(records, records.dropFirst()).allSatisfy {
      $0.position.precedes($1.position)
    }
    return ordered && records.count == count && Self.check(root, low: nil, high: nil)
  }

  private static func isAccurate(_ tally: SubtreeStats, of records: [VersionRecord]) -> Bool {
    let all = records.reduce(into: SubtreeStats()) { $0 += $1.stats }
    return (tally.records, tally.bytes) == (all.records, all.bytes)
      && tally.maxRevision >= all.maxRevision && tally.minCreateRevision <= all.minCreateRevision
  }

  private static func check(_ node: BTreeNode, low: SeparatorKey?, high: SeparatorKey?) -> Bool {
    var skip = 0
    if let low, let high { skip = KeyOrder.commonPrefixLength(low.position.key, high.position.key) }
    guard node.header.skip == skip, node.count <= BTreeNode.capacity else { return false }
    let used = node.isLeaf ? node.count : node.count - 1
    guard (used..<BTreeNode.capacity).allSatisfy({ node.keyPrefixes[$0] == .max }) else {
      return false
    }
    guard !node.isLeaf else {
      return (0..<node.count).allSatisfy { i in
        let record = node.records[i]
        return node.keyPrefixes[i] == KeyOrder.keyPrefix(record.key, skip: skip)
          && !(low.map { record.position.precedes($0.position) } ?? false)
          && high.map { record.position.precedes($0.position) } ?? true
      }
    }
    return (0..<node.count).allSatisfy { i in
      let child = node.children[i]
      let left = i == 0 ? low : node.separators[i - 1]
      let right = i == node.count - 1 ? high : node.separators[i]
      return child.header.height == node.header.height - 1
        && isAccurate(node.childStats[i], of: records(of: child))
        && (i == node.count - 1
          || node.keyPrefixes[i] == KeyOrder.keyPrefix(node.separators[i].position.key, skip: skip))
        && check(child, low: left, high: right)
    }
  }
}
