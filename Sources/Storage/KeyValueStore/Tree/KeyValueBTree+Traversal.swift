internal import CPrefetch

extension KeyValueBTree {
  /// Whether `body` returns true for all records in `bounds` modified at or after `revision`.
  /// Visits them in key order and stops at the first failure.
  ///
  /// A subtree is skipped only if all its records are older than `revision`. `body` may therefore
  /// also receive older records, and must return true for them.
  ///
  /// Records are scattered in memory, so each leaf's records are prefetched before the first is
  /// read.
  func allSatisfy(
    in bounds: KeyBounds, since revision: UInt64 = 0, _ body: (VersionRecord) -> Bool
  ) -> Bool {
    guard bounds.high.map({ bounds.low.precedes($0) }) ?? true else { return true }
    return Self.allSatisfy(root, from: bounds.low, to: bounds.high, since: revision, body)
  }

  // Checks the records of one subtree. `low` is nil if the range starts before the subtree, and
  // `high` is nil if the range ends after it.
  private static func allSatisfy(
    _ node: BTreeNode, from low: KeyPosition?, to high: KeyPosition?, since revision: UInt64,
    _ body: (VersionRecord) -> Bool
  ) -> Bool {
    let slots = node.slots(from: low, to: high)
    guard !node.isLeaf else {
      for slot in slots { quoin_prefetch(node.unretainedRecord(at: slot).toOpaque()) }
      return slots.allSatisfy { node.unretainedRecord(at: $0)._withUnsafeGuaranteedRef(body) }
    }
    let (first, last) = (slots.lowerBound, slots.upperBound - 1)
    for index in slots where node.childStats[index].maxRevision >= revision {
      let holds = node.unretainedChild(at: index)._withUnsafeGuaranteedRef {
        allSatisfy(
          $0, from: index == first ? low : nil, to: index == last ? high : nil, since: revision,
          body)
      }
      guard holds else { return false }
    }
    return true
  }
}

extension KeyValueBTree {
  /// Visits all records in `bounds` that were created at or before `revision`, and some newer
  /// ones, until `body` returns false. `body` may lower the revision to narrow the search.
  ///
  /// Older subtrees come first. That order depends on the tree's shape, so it must not affect a
  /// command's result.
  /// - Returns: false if `body` did.
  @discardableResult
  func visit(
    in bounds: KeyBounds, createdThrough revision: UInt64,
    _ body: (VersionRecord, _ revision: inout UInt64) -> Bool
  ) -> Bool {
    guard bounds.high.map({ bounds.low.precedes($0) }) ?? true else { return true }
    var revision = revision
    func search(_ node: BTreeNode, from low: KeyPosition?, to high: KeyPosition?) -> Bool {
      let slots = node.slots(from: low, to: high)
      guard !node.isLeaf else { return slots.allSatisfy { body(node.records[$0], &revision) } }
      let children = slots.map { (oldest: node.childStats[$0].minCreateRevision, index: $0) }
        .filter { $0.oldest <= revision }.sorted { $0.oldest < $1.oldest }
      for (oldest, index) in children where oldest <= revision {
        let (low, high) = (index == slots.first ? low : nil, index == slots.last ? high : nil)
        guard search(node.children[index], from: low, to: high) else { return false }
      }
      return true
    }
    return search(root, from: bounds.low, to: bounds.high)
  }
}
