/// A copy-on-write B+tree of records. Copying the tree copies one reference; a mutation then copies
/// only the shared nodes on one path.
///
/// It holds the newest record of each key. The store has one tree for live keys and one for
/// tombstones, and a key is in at most one of them.
///
/// `@unchecked Sendable` is safe: separators are immutable, records change only as `VersionRecord`
/// describes, and only uniquely referenced nodes are modified.
///
/// Invariants: keys are unique and sorted; every record of a subtree lies between its separators; a
/// branch has statistics for each child; all leaves have height 0 and the same depth.
struct KeyValueBTree: @unchecked Sendable {
  var root: BTreeNode

  init() { root = BTreeNode.make(height: 0, skip: 0) }

  var count: Int { root.recordCount }

  var isEmpty: Bool { root.count == 0 }

  var first: VersionRecord? { TreeCursor(self, from: .start).record }

  /// Returns the record whose key is `position.key`, or nil if there is none.
  func find(_ position: KeyPosition) -> VersionRecord? {
    var node = Unmanaged.passUnretained(root)
    while !node.isLeaf { node = node.child(at: node.child(of: position)) }
    return node._withUnsafeGuaranteedRef { leaf in
      let index = leaf.lowerBound(position)
      guard index < leaf.count else { return nil }
      let key = leaf.keyOfRecord(at: index)
      guard KeyOrder.compare(key, position.key, skip: leaf.info.skip) == 0 else { return nil }
      return leaf.records[index]
    }
  }

  /// How many records precede `position`.
  func rank(of position: KeyPosition) -> Int {
    var node = Unmanaged.passUnretained(root)
    var rank = 0
    while !node.isLeaf {
      let index = node.child(of: position)
      node._withUnsafeGuaranteedRef { branch in
        for i in 0..<index { rank += branch.childStats[i].records }
      }
      node = node.child(at: index)
    }
    return rank + node._withUnsafeGuaranteedRef { $0.lowerBound(position) }
  }
}

extension KeyValueBTree {
  func count(in bounds: KeyBounds) -> Int {
    max(0, (bounds.high.map { rank(of: $0) } ?? count) - rank(of: bounds.low))
  }

  /// The count and total size of the records in a range. This takes two root-to-leaf searches,
  /// however large the range is.
  func stats(in bounds: KeyBounds) -> SubtreeStats {
    let end = bounds.high.map { stats(before: $0) } ?? root.stats
    let all = end - stats(before: bounds.low)
    return all.records > 0 ? all : SubtreeStats()
  }

  private func stats(before position: KeyPosition) -> SubtreeStats {
    var node = root
    var stats = SubtreeStats()
    while !node.isLeaf {
      let index = node.child(of: position)
      for i in 0..<index { stats += node.childStats[i] }
      node = node.children[index]
    }
    for i in 0..<node.lowerBound(position) { stats += node.records[i].stats }
    return stats
  }
}

// Helpers for walking down the B+tree without retaining its nodes, because reference counting would
// cost more than the key comparisons. The tree keeps the nodes alive.
extension Unmanaged<BTreeNode> {
  @inline(__always)
  fileprivate var isLeaf: Bool { _withUnsafeGuaranteedRef { $0.isLeaf } }

  @inline(__always)
  fileprivate func child(of position: KeyPosition) -> Int {
    _withUnsafeGuaranteedRef { $0.child(of: position) }
  }

  @inline(__always)
  fileprivate func child(at index: Int) -> Unmanaged<BTreeNode> {
    _withUnsafeGuaranteedRef { $0.unretainedChild(at: index) }
  }
}
