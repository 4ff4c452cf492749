/// In-place edits. The node must be uniquely referenced and, for insertions, not full. Indexes are
/// not checked.
extension BTreeNode {
  func insert(_ record: VersionRecord, at index: Int) {
    let tail = count - index
    (keyPrefixes + index + 1).moveInitialize(from: keyPrefixes + index, count: tail)
    (records + index + 1).moveInitialize(from: records + index, count: tail)
    keyPrefixes[index] = KeyOrder.keyPrefix(record.key, skip: info.skip)
    (records + index).initialize(to: record)
    info.count += 1
  }

  func remove(at index: Int) -> VersionRecord {
    let removed = (records + index).move()
    let tail = count - index - 1
    (keyPrefixes + index).moveInitialize(from: keyPrefixes + index + 1, count: tail)
    keyPrefixes[count - 1] = .max
    (records + index).moveInitialize(from: records + index + 1, count: tail)
    info.count -= 1
    return removed
  }

  /// Appends `child`, preceded by `separator`, which is nil if the node is empty.
  func append(_ child: BTreeNode, stats: SubtreeStats, after separator: SeparatorKey?) {
    if let separator { insert(separator, at: count - 1) }
    (children + count).initialize(to: child)
    (childStats + count).initialize(to: stats)
    info.count += 1
  }

  /// Inserts `child` after the child at `index`, with `separator` between them.
  func insert(
    _ child: BTreeNode, stats: SubtreeStats, separatedBy separator: SeparatorKey, after index: Int
  ) {
    insert(separator, at: index)
    let tail = count - index - 1
    (children + index + 2).moveInitialize(from: children + index + 1, count: tail)
    (childStats + index + 2).moveInitialize(from: childStats + index + 1, count: tail)
    (children + index + 1).initialize(to: child)
    (childStats + index + 1).initialize(to: stats)
    info.count += 1
  }

  /// Prepends `child`, followed by `separator`, which is nil if the node is empty.
  func prepend(_ child: BTreeNode, stats: SubtreeStats, before separator: SeparatorKey?) {
    if let separator { insert(separator, at: 0) }
    (children + 1).moveInitialize(from: children, count: count)
    (childStats + 1).moveInitialize(from: childStats, count: count)
    children.initialize(to: child)
    childStats.initialize(to: stats)
    info.count += 1
  }

  /// Removes the last child and the separator before it. Key prefixes are stale until
  /// `rebuildPrefixes`.
  func removeLastChild() {
    info.count -= 1
    (children + count).deinitialize(count: 1)
    guard count > 0 else { return }
    (separators + count - 1).deinitialize(count: 1)
  }

  /// Removes child `index + 1` and the separator before it.
  func removeChild(after index: Int) -> (child: BTreeNode, fence: SeparatorKey) {
    let separator = (separators + index).move()
    let child = (children + index + 1).move()
    let tail = count - index - 2
    (keyPrefixes + index).moveInitialize(from: keyPrefixes + index + 1, count: tail)
    keyPrefixes[count - 2] = .max
    (separators + index).moveInitialize(from: separators + index + 1, count: tail)
    (children + index + 1).moveInitialize(from: children + index + 2, count: tail)
    (childStats + index + 1).moveInitialize(from: childStats + index + 2, count: tail)
    info.count -= 1
    return (child, separator)
  }

  /// Moves the records from `start` on into the empty leaf `right`.
  func moveRecords(from start: Int, to right: BTreeNode) {
    let moved = count - start
    right.records.moveInitialize(from: records + start, count: moved)
    info.count = start
    right.info.count = moved
  }

  /// Moves the children at index `start` and above into the empty branch node `right`. Returns the
  /// separator key that preceded the first moved child.
  func moveChildren(from start: Int, to right: BTreeNode) -> SeparatorKey {
    let moved = count - start
    right.children.moveInitialize(from: children + start, count: moved)
    right.childStats.moveInitialize(from: childStats + start, count: moved)
    right.separators.moveInitialize(from: separators + start, count: moved - 1)
    info.count = start
    right.info.count = moved
    return (separators + start - 1).move()
  }

  /// Appends the contents of the sibling node `right`. `separator` is the key that separates the
  /// two nodes. The cached key prefixes are stale until the caller calls `rebuildPrefixes`.
  func merge(_ right: BTreeNode, after separator: SeparatorKey) {
    if isLeaf {
      (records + count).initialize(from: right.records, count: right.count)
    } else {
      (separators + count - 1).initialize(to: separator)
      (separators + count).initialize(from: right.separators, count: right.count - 1)
      (children + count).initialize(from: right.children, count: right.count)
      (childStats + count).initialize(from: right.childStats, count: right.count)
    }
    info.count += right.count
  }

  private func insert(_ separator: SeparatorKey, at index: Int) {
    let tail = count - 1 - index
    (keyPrefixes + index + 1).moveInitialize(from: keyPrefixes + index, count: tail)
    (separators + index + 1).moveInitialize(from: separators + index, count: tail)
    keyPrefixes[index] = KeyOrder.keyPrefix(separator.position.key, skip: info.skip)
    (separators + index).initialize(to: separator)
  }
}
