/// A bidirectional cursor over a tree's records. It stores the current leaf and the two separator
/// keys that bound that leaf. To move to an adjacent leaf, it searches from the root for one of
/// those separators.
///
/// `@unchecked Sendable` is safe: the cursor retains the root, so copy-on-write prevents changes to
/// any node it can reach.
struct TreeCursor: @unchecked Sendable {
  private let root: BTreeNode
  private var leaf: BTreeNode
  private var index: Int
  private var low: SeparatorKey?
  private var high: SeparatorKey?

  /// Starts at the first record at or after `position`.
  init(_ tree: KeyValueBTree, from position: KeyPosition) {
    root = tree.root
    (leaf, index) = (tree.root, 0)
    descend(to: position, leftOf: false)
    index = leaf.lowerBound(position)
    skipForwards()
  }

  /// Starts at the last record before `position`, or at the tree's last record if `position` is
  /// nil.
  init(_ tree: KeyValueBTree, before position: KeyPosition?) {
    root = tree.root
    (leaf, index) = (tree.root, 0)
    if let position {
      descend(to: position, leftOf: true)
      index = leaf.lowerBound(position)
    } else {
      descendToEnd()
      index = leaf.count
    }
    retreat()
  }

  /// The current record, or nil past either end.
  var record: VersionRecord? { index >= 0 && index < leaf.count ? leaf.records[index] : nil }

  /// The current record, unretained. Valid as long as the cursor's tree is alive.
  var unretainedRecord: Unmanaged<VersionRecord>? {
    index >= 0 && index < leaf.count ? leaf.unretainedRecord(at: index) : nil
  }

  mutating func advance() {
    index += 1
    skipForwards()
  }

  mutating func retreat() {
    index -= 1
    while index < 0, let separator = low {
      descend(to: separator.position, leftOf: true)
      index = leaf.count - 1
    }
  }

  private mutating func skipForwards() {
    while index >= leaf.count, let separator = high {
      descend(to: separator.position, leftOf: false)
      index = 0
    }
  }

  private mutating func descend(to position: KeyPosition, leftOf: Bool) {
    var (node, low, high) = (root, SeparatorKey?.none, SeparatorKey?.none)
    while !node.isLeaf {
      let child = node.child(of: position, leftOf: leftOf)
      if child > 0 { low = node.separators[child - 1] }
      if child < node.count - 1 { high = node.separators[child] }
      node = node.children[child]
    }
    (leaf, self.low, self.high) = (node, low, high)
  }

  private mutating func descendToEnd() {
    var node = root
    while !node.isLeaf {
      let last = node.count - 1
      if last > 0 { low = node.separators[last - 1] }
      node = node.children[last]
    }
    leaf = node
  }
}
