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
    guard !node.isLeaf else {
      let first = low.map { node.lowerBound($0) } ?? 0
      let slots = first..<max(first, high.map { node.lowerBound($0) } ?? node.count)
      for slot in slots { quoin_prefetch(node.unretainedRecord(at: slot).toOpaque()) }
      return slots.allSatisfy { node.unretainedRecord(at: $0)._withUnsafeGuaranteedRef(body) }
    }
    let first = low.map { node.child(of: $0) } ?? 0
    let last = high.map { node.child(of: $0, leftOf: true) } ?? node.count - 1
    for index in first..<max(first, last + 1) where node.childStats[index].maxRevision >= revision {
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
