/// Bulk-loads a tree from sorted records, filling nodes bottom-up without any descent. The order is
/// not checked.
///
/// `@unchecked Sendable` is safe because nodes under construction are not shared.
struct TreeBuilder: ~Copyable, @unchecked Sendable {
  /// A node that is still being filled, and the separator key to its left. The separator is nil for
  /// the leftmost node of a tree level.
  private struct PartiallyFilledNode {
    var node: BTreeNode
    var low: SeparatorKey?
  }

  private var leaf = PartiallyFilledNode(node: BTreeNode.make(height: 0, skip: 0))
  /// The branch node currently being filled at each tree level, starting with the level just above
  /// the leaves.
  private var branches: [PartiallyFilledNode] = []
  private(set) var count = 0

  /// Appends a record, which must sort after all previous ones.
  mutating func append(_ record: VersionRecord) {
    if leaf.node.isFull {
      let last = leaf.node.records[BTreeNode.capacity - 1].position
      let separator = SeparatorKey.between(last, record.position)
      let full = leaf
      leaf = PartiallyFilledNode(node: BTreeNode.make(height: 0, skip: 0), low: separator)
      close(full, before: separator)
    }
    let index = leaf.node.count
    (leaf.node.records + index).initialize(to: record)
    leaf.node.info.count = index + 1
    count += 1
  }

  /// Returns the finished tree and resets the builder.
  mutating func finish() -> KeyValueBTree {
    var edge = leaf
    // `close` adds a node to its parent and can make the tree taller, so `branches.count` may grow
    // during the loop.
    var height = 0
    while height < branches.count {
      close(edge, before: nil)
      edge = branches[height]
      height += 1
    }
    edge.node.rebuildPrefixes(between: edge.low, nil)
    var tree = KeyValueBTree()
    tree.root = edge.node
    self = TreeBuilder()
    return tree
  }

  // Adds a finished node to its parent. The node's key prefixes are computed only now, because they
  // depend on the separators on both sides of it.
  private mutating func close(_ edge: PartiallyFilledNode, before high: SeparatorKey?) {
    edge.node.rebuildPrefixes(between: edge.low, high)
    add(edge.node, after: edge.low)
  }

  private mutating func add(_ child: BTreeNode, after separator: SeparatorKey?) {
    let level = child.info.height
    if level == branches.count {
      branches.append(
        PartiallyFilledNode(node: BTreeNode.make(height: level + 1, skip: 0), low: nil))
    } else if branches[level].node.isFull {
      // The parent branch is full, so start a new one. The separator key now lies between the two
      // branches, and therefore belongs in the tree level above them.
      let full = branches[level]
      branches[level] = PartiallyFilledNode(
        node: BTreeNode.make(height: level + 1, skip: 0), low: separator)
      close(full, before: separator)
    }
    let branch = branches[level].node
    branch.append(child, stats: child.stats, after: branch.count == 0 ? nil : separator)
  }
}

extension BTreeNode {
  fileprivate func rebuildPrefixes(between low: SeparatorKey?, _ high: SeparatorKey?) {
    guard var low, var high else { return rebuildPrefixes(low: nil, high: nil) }
    rebuildPrefixes(low: &low, high: &high)
  }
}
