extension KeyValueBTree {
  /// A node with fewer entries than this is merged with a sibling, provided that together they have
  /// at most `mergeThreshold` entries.
  private static let underflowThreshold = BTreeNode.capacity / 4
  private static let mergeThreshold = BTreeNode.capacity * 3 / 4

  /// Removes and returns the record with the position's key, if any.
  mutating func remove(_ position: KeyPosition) -> VersionRecord? {
    guard find(position) != nil else { return nil }
    let removed = Self.remove(position, from: &root, low: nil, high: nil)
    while !root.isLeaf, root.count == 1 { root = root.children[0] }
    // Reset a tree that has no records but still has branch nodes. This can happen because range
    // removals leave underfull nodes unmerged.
    if !root.isLeaf, root.recordCount == 0 { self = KeyValueBTree() }
    return removed
  }

  mutating func removeFirst() -> VersionRecord? { first.flatMap { remove(KeyPosition($0.key)) } }

  private static func remove(
    _ position: KeyPosition, from node: inout BTreeNode, low: UnsafePointer<SeparatorKey>?,
    high: UnsafePointer<SeparatorKey>?
  ) -> VersionRecord {
    if !isKnownUniquelyReferenced(&node) { node = node.copy() }
    if node.isLeaf { return node.remove(at: node.lowerBound(position)) }
    let index = node.child(of: position)
    let separators = node.separators
    let removed = remove(
      position, from: &node.children[index],
      low: index == 0 ? low : UnsafePointer(separators + index - 1),
      high: index == node.count - 1 ? high : UnsafePointer(separators + index))
    // Recompute the child's stats if the removed record set one of its revision bounds, or later
    // searches would enter the subtree in vain. Tombstones are exempt: they have no create
    // revision, and a read's cost estimate already counts every tombstone in its range.
    let (all, own) = (node.childStats[index], removed.stats)
    let wasBound =
      own.maxRevision == all.maxRevision || own.minCreateRevision == all.minCreateRevision
    node.childStats[index] =
      wasBound && !removed.isTombstone ? node.children[index].stats : all - own
    if node.children[index].count < underflowThreshold {
      if index == 0 || !mergeChildren(index - 1, of: node, low: low, high: high) {
        _ = mergeChildren(index, of: node, low: low, high: high)
      }
    }
    return removed
  }

  /// Merges the child at `index` with its right sibling if both are small enough or one is empty.
  /// As a result, an empty leaf remains in the tree only if it has no sibling.
  private static func mergeChildren(
    _ index: Int, of node: BTreeNode, low: UnsafePointer<SeparatorKey>?,
    high: UnsafePointer<SeparatorKey>?
  ) -> Bool {
    guard index + 1 < node.count else { return false }
    let sizes = (node.children[index].count, node.children[index + 1].count)
    guard sizes.0 == 0 || sizes.1 == 0 || sizes.0 + sizes.1 <= mergeThreshold else { return false }
    if !isKnownUniquelyReferenced(&node.children[index]) {
      node.children[index] = node.children[index].copy()
    }
    let (right, separator) = node.removeChild(after: index)
    let left = node.children[index]
    left.merge(right, after: separator)
    left.rebuildPrefixes(
      low: index == 0 ? low : UnsafePointer(node.separators + index - 1),
      high: index == node.count - 1 ? high : UnsafePointer(node.separators + index))
    node.childStats[index] = left.stats
    return true
  }
}
