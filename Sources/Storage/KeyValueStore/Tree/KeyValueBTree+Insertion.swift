extension KeyValueBTree {
  /// The result of splitting a full node, to be inserted into its parent.
  private struct NodeSplit {
    let separator: SeparatorKey
    let right: BTreeNode
  }

  /// Inserts or replaces the record at `position`. `make` receives the existing record, if any, and
  /// returns the new one.
  ///
  /// Lookup and insertion share one descent, because cache misses dominate the cost.
  mutating func insert(
    at position: KeyPosition, _ make: (_ existing: consuming VersionRecord?) -> VersionRecord
  ) {
    var delta = SubtreeStats()
    let split = Self.insert(
      make, at: position, into: &root, low: nil, high: nil, delta: &delta)
    guard let split else { return }
    let branch = BTreeNode.make(height: root.info.height + 1, skip: 0)
    branch.append(root, stats: root.stats, after: nil)
    branch.append(split.right, stats: split.right.stats, after: split.separator)
    root = branch
  }

  /// Inserts `record` and returns the record it replaced, if any.
  @discardableResult
  mutating func insert(_ record: VersionRecord) -> VersionRecord? {
    var replaced: VersionRecord?
    insert(at: KeyPosition(record.key)) { existing in
      replaced = existing
      return record
    }
    return replaced
  }

  private static func insert(
    _ make: (consuming VersionRecord?) -> VersionRecord, at position: KeyPosition,
    into node: inout BTreeNode,
    low: UnsafePointer<SeparatorKey>?, high: UnsafePointer<SeparatorKey>?, delta: inout SubtreeStats
  ) -> NodeSplit? {
    if !isKnownUniquelyReferenced(&node) { node = node.copy() }
    if node.isLeaf {
      return insert(make, at: position, intoLeaf: node, low: low, high: high, delta: &delta)
    }
    let index = node.child(of: position)
    let separators = node.separators
    let split = insert(
      make, at: position, into: &node.children[index],
      low: index == 0 ? low : UnsafePointer(separators + index - 1),
      high: index == node.count - 1 ? high : UnsafePointer(separators + index),
      delta: &delta)
    guard let split else {
      node.childStats[index] += delta
      return nil
    }
    node.childStats[index] = node.children[index].stats
    return insert(split, after: index, into: node, low: low, high: high)
  }

  private static func insert(
    _ make: (consuming VersionRecord?) -> VersionRecord, at position: KeyPosition,
    intoLeaf leaf: BTreeNode,
    low: UnsafePointer<SeparatorKey>?, high: UnsafePointer<SeparatorKey>?, delta: inout SubtreeStats
  ) -> NodeSplit? {
    let index = leaf.lowerBound(position)
    if index < leaf.count,
      KeyOrder.compare(leaf.keyOfRecord(at: index), position.key, skip: leaf.info.skip) == 0
    {
      let slot = leaf.records + index
      let old = slot.pointee.byteCount
      slot.initialize(to: make(slot.move()))
      let info = slot.pointee.info
      delta = SubtreeStats(bytes: info.byteCount - old, maxRevision: info.modRevision)
      if info.versionEncoding == .imported { delta.minCreateRevision = slot.pointee.createRevision }
      return nil
    }
    let record = make(nil)
    delta = record.stats
    guard leaf.isFull else {
      leaf.insert(record, at: index)
      return nil
    }
    // When appending, start a new leaf instead of splitting in half, so that ascending keys produce
    // full leaves.
    let middle = index == leaf.count ? leaf.count : leaf.count / 2
    let first = middle == leaf.count ? record : leaf.records[middle]
    var separator = SeparatorKey.between(leaf.records[middle - 1].position, first.position)
    let right = BTreeNode.make(height: 0, skip: 0)
    leaf.moveRecords(from: middle, to: right)
    leaf.rebuildPrefixes(low: low, high: &separator)
    right.rebuildPrefixes(low: &separator, high: high)
    if position.precedes(separator.position) {
      leaf.insert(record, at: index)
    } else {
      right.insert(record, at: index - middle)
    }
    return NodeSplit(separator: separator, right: right)
  }

  private static func insert(
    _ split: NodeSplit, after index: Int, into branch: BTreeNode, low: UnsafePointer<SeparatorKey>?,
    high: UnsafePointer<SeparatorKey>?
  ) -> NodeSplit? {
    guard branch.isFull else {
      branch.insert(
        split.right, stats: split.right.stats, separatedBy: split.separator, after: index)
      return nil
    }
    let right = BTreeNode.make(height: branch.info.height, skip: 0)
    guard index < branch.count - 1 else {
      right.append(split.right, stats: split.right.stats, after: nil)
      var separator = split.separator
      branch.rebuildPrefixes(low: low, high: &separator)
      right.rebuildPrefixes(low: &separator, high: high)
      return NodeSplit(separator: separator, right: right)
    }
    let middle = branch.count / 2
    var separator = branch.moveChildren(from: middle, to: right)
    branch.rebuildPrefixes(low: low, high: &separator)
    right.rebuildPrefixes(low: &separator, high: high)
    let half = index < middle ? branch : right
    half.insert(
      split.right, stats: split.right.stats, separatedBy: split.separator,
      after: index < middle ? index : index - middle)
    return NodeSplit(separator: separator, right: right)
  }
}
