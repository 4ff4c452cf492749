extension KeyValueBTree {
  private enum TreeSide { case left, right }

  /// Removes the records in `bounds` and returns them as a separate tree.
  ///
  /// Only the nodes on the paths to the two bounds are split. Subtrees in between are moved
  /// unchanged, so the cost does not depend on the number of records.
  mutating func removeRange(_ bounds: KeyBounds) -> KeyValueBTree {
    let rest = bounds.high.map { Self.split(&root, at: $0) }
    var removed = KeyValueBTree()
    removed.root = Self.split(&root, at: bounds.low)
    removed.rebuildPrefixes([.left, .right])
    append(rest)
    return removed
  }

  /// Splits `node` at `position`. Earlier records stay in `node`, and the rest are returned in a
  /// new node of the same height. Either node may end up empty. The caller must rebuild the cached
  /// key prefixes of every node that was split.
  private static func split(_ node: inout BTreeNode, at position: KeyPosition) -> BTreeNode {
    if !isKnownUniquelyReferenced(&node) { node = node.copy() }
    let rest = BTreeNode.make(height: node.info.height, skip: 0)
    guard !node.isLeaf else {
      node.moveRecords(from: node.lowerBound(position), to: rest)
      node.clearPrefixes(from: node.count)
      return rest
    }
    let index = node.child(of: position)
    let part = split(&node.children[index], at: position)
    let separator = index < node.count - 1 ? node.moveChildren(from: index + 1, to: rest) : nil
    let (left, right) = (node.children[index].stats, part.stats)
    if right.records > 0 { rest.prepend(part, stats: right, before: separator) }
    if left.records > 0 { node.childStats[index] = left } else { node.removeLastChild() }
    node.clearPrefixes(from: max(0, node.count - 1))
    return rest
  }

  /// Reattaches the subtree that was split off to the right of the removed range.
  private mutating func append(_ rest: BTreeNode?) {
    guard let rest, rest.recordCount > 0 else { return rebuildPrefixes([.right]) }
    guard root.recordCount > 0 else {
      root = rest
      return rebuildPrefixes([.left])
    }
    let branch = BTreeNode.make(height: root.info.height + 1, skip: 0)
    branch.append(root, stats: root.stats, after: nil)
    branch.append(rest, stats: rest.stats, after: Self.separator(between: root, rest))
    root = branch
    Self.mergeAlongBoundary(1, of: root, low: nil, high: nil)
    collapse()
  }

  /// Merges the child at `index` into its left sibling if both fit in one node. Then repeats this
  /// one level down, for the two nodes that the merge made adjacent. Without merging, every range
  /// removal would add nodes to the tree.
  private static func mergeAlongBoundary(
    _ index: Int, of node: BTreeNode, low: UnsafePointer<SeparatorKey>?,
    high: UnsafePointer<SeparatorKey>?
  ) {
    guard node.children[index - 1].count + node.children[index].count <= BTreeNode.capacity else {
      rebuildPrefixes(.right, ofChild: index - 1, of: node, low: low, high: high)
      rebuildPrefixes(.left, ofChild: index, of: node, low: low, high: high)
      return
    }
    if !isKnownUniquelyReferenced(&node.children[index - 1]) {
      node.children[index - 1] = node.children[index - 1].copy()
    }
    let (right, separator) = node.removeChild(after: index - 1)
    let left = node.children[index - 1]
    let boundary = left.count
    left.merge(right, after: separator)
    let (low, high) = separators(ofChild: index - 1, of: node, low: low, high: high)
    left.rebuildPrefixes(low: low, high: high)
    if !left.isLeaf { mergeAlongBoundary(boundary, of: left, low: low, high: high) }
    node.childStats[index - 1] = left.stats
  }

  private static func separator(between left: BTreeNode, _ right: BTreeNode) -> SeparatorKey {
    var (front, back) = (KeyValueBTree(), KeyValueBTree())
    (front.root, back.root) = (left, right)
    guard let last = TreeCursor(front, before: nil).record, let first = back.first
    else { preconditionFailure("KeyValueBTree: a part with records has neither first nor last") }
    return SeparatorKey.between(last.position, first.position)
  }

  /// Recomputes the cached key prefixes of the leftmost or rightmost nodes, whose key bounds
  /// changed when the tree was split.
  private mutating func rebuildPrefixes(_ edges: [TreeSide]) {
    for edge in edges { Self.rebuildPrefixes(edge, of: &root, low: nil, high: nil) }
    collapse()
  }

  private mutating func collapse() {
    while !root.isLeaf, root.count == 1 { root = root.children[0] }
    if root.count == 0 { self = KeyValueBTree() }
  }

  private static func rebuildPrefixes(
    _ edge: TreeSide, of node: inout BTreeNode, low: UnsafePointer<SeparatorKey>?,
    high: UnsafePointer<SeparatorKey>?
  ) {
    if !isKnownUniquelyReferenced(&node) { node = node.copy() }
    node.rebuildPrefixes(low: low, high: high)
    guard !node.isLeaf, node.count > 0 else { return }
    rebuildPrefixes(
      edge, ofChild: edge == .left ? 0 : node.count - 1, of: node, low: low, high: high)
  }

  private static func rebuildPrefixes(
    _ edge: TreeSide, ofChild index: Int, of node: BTreeNode, low: UnsafePointer<SeparatorKey>?,
    high: UnsafePointer<SeparatorKey>?
  ) {
    let (low, high) = separators(ofChild: index, of: node, low: low, high: high)
    rebuildPrefixes(edge, of: &node.children[index], low: low, high: high)
  }

  private static func separators(
    ofChild index: Int, of node: BTreeNode, low: UnsafePointer<SeparatorKey>?,
    high: UnsafePointer<SeparatorKey>?
  ) -> (low: UnsafePointer<SeparatorKey>?, high: UnsafePointer<SeparatorKey>?) {
    (
      index == 0 ? low : UnsafePointer(node.separators + index - 1),
      index == node.count - 1 ? high : UnsafePointer(node.separators + index)
    )
  }
}
