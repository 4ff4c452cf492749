extension RecordTree {
  private enum Edge { case left, right }

  /// Takes out all records of `bounds` as a tree of their own.
  ///
  /// However many they are, only the nodes on the way to both ends are divided; what lies between
  /// changes hands as it is.
  mutating func cut(_ bounds: Bounds) -> RecordTree {
    let rest = bounds.high.map { Self.divide(&root, at: $0) }
    var taken = RecordTree()
    taken.root = Self.divide(&root, at: bounds.low)
    taken.refit([.left, .right])
    append(rest)
    return taken
  }

  /// Leaves in `node` what precedes `position` and returns the rest, of the same height; either may
  /// be empty. The nodes along the cut are yet to be refitted.
  private static func divide(_ node: inout Node, at position: Position) -> Node {
    if !isKnownUniquelyReferenced(&node) { node = node.copy() }
    let rest = Node.make(height: node.info.height, skip: 0)
    guard !node.isLeaf else {
      node.moveRecords(from: node.lowerBound(position), to: rest)
      node.clearHeads(from: node.count)
      return rest
    }
    let index = node.child(of: position)
    let part = divide(&node.children[index], at: position)
    let fence = index < node.count - 1 ? node.moveChildren(from: index + 1, to: rest) : nil
    let (left, right) = (node.children[index].tally, part.tally)
    if right.records > 0 { rest.prepend(part, tally: right, before: fence) }
    if left.records > 0 { node.tallies[index] = left } else { node.removeLastChild() }
    node.clearHeads(from: max(0, node.count - 1))
    return rest
  }

  /// Puts back, behind all that is left, what was divided off at the right.
  private mutating func append(_ rest: Node?) {
    guard let rest, rest.total > 0 else { return refit([.right]) }
    guard root.total > 0 else {
      root = rest
      return refit([.left])
    }
    let branch = Node.make(height: root.info.height + 1, skip: 0)
    branch.append(root, tally: root.tally, behind: nil)
    branch.append(rest, tally: rest.tally, behind: Self.fence(between: root, rest))
    root = branch
    Self.weld(1, of: root, low: nil, high: nil)
    collapse()
  }

  /// Joins child `index` with the one in front of it, and so on within both, where one node has
  /// room for them: else every cut would leave a node more than there was.
  private static func weld(
    _ index: Int, of node: Node, low: UnsafePointer<Fence>?, high: UnsafePointer<Fence>?
  ) {
    guard node.children[index - 1].count + node.children[index].count <= Node.capacity else {
      refit(.right, ofChild: index - 1, of: node, low: low, high: high)
      refit(.left, ofChild: index, of: node, low: low, high: high)
      return
    }
    if !isKnownUniquelyReferenced(&node.children[index - 1]) {
      node.children[index - 1] = node.children[index - 1].copy()
    }
    let (right, fence) = node.removeChild(after: index - 1)
    let left = node.children[index - 1]
    let seam = left.count
    left.absorb(right, behind: fence)
    let (low, high) = fences(ofChild: index - 1, of: node, low: low, high: high)
    left.refit(low: low, high: high)
    if !left.isLeaf { weld(seam, of: left, low: low, high: high) }
    node.tallies[index - 1] = left.tally
  }

  private static func fence(between left: Node, _ right: Node) -> Fence {
    var (front, back) = (RecordTree(), RecordTree())
    (front.root, back.root) = (left, right)
    guard let last = Cursor(front, before: nil).record, let first = back.first
    else { preconditionFailure("RecordTree: a part with records has neither first nor last") }
    return Fence.between(last.position, first.position)
  }

  /// Fixes the nodes along edges of the tree that were inside of another one.
  private mutating func refit(_ edges: [Edge]) {
    for edge in edges { Self.refit(edge, of: &root, low: nil, high: nil) }
    collapse()
  }

  private mutating func collapse() {
    while !root.isLeaf, root.count == 1 { root = root.children[0] }
    if root.count == 0 { self = RecordTree() }
  }

  private static func refit(
    _ edge: Edge, of node: inout Node, low: UnsafePointer<Fence>?, high: UnsafePointer<Fence>?
  ) {
    if !isKnownUniquelyReferenced(&node) { node = node.copy() }
    node.refit(low: low, high: high)
    guard !node.isLeaf, node.count > 0 else { return }
    refit(edge, ofChild: edge == .left ? 0 : node.count - 1, of: node, low: low, high: high)
  }

  private static func refit(
    _ edge: Edge, ofChild index: Int, of node: Node, low: UnsafePointer<Fence>?,
    high: UnsafePointer<Fence>?
  ) {
    let (low, high) = fences(ofChild: index, of: node, low: low, high: high)
    refit(edge, of: &node.children[index], low: low, high: high)
  }

  private static func fences(
    ofChild index: Int, of node: Node, low: UnsafePointer<Fence>?, high: UnsafePointer<Fence>?
  ) -> (low: UnsafePointer<Fence>?, high: UnsafePointer<Fence>?) {
    (
      index == 0 ? low : UnsafePointer(node.fences + index - 1),
      index == node.count - 1 ? high : UnsafePointer(node.fences + index)
    )
  }
}
