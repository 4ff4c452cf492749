struct BTreeNodeHeader {
  /// The number of records in a leaf, or of children in a branch.
  var count: Int
  /// The node's height in the tree: 0 for a leaf.
  let height: Int
  /// The number of leading bytes that all keys in this subtree share. It is computed from the two
  /// separator keys that bound the subtree. Comparisons skip these bytes.
  var skip: Int
}

/// A B+tree node. A leaf holds records. A branch holds children, statistics for each, and
/// separators between them. For each record or separator the node caches a *key prefix*: the eight
/// key bytes after those common to the whole node. A search loads a record only when prefixes tie.
///
/// Nodes are copy-on-write: only a uniquely referenced node is modified, so a node reachable from a
/// view never changes.
///
/// Layout, with `capacity` elements per region:
///
///     leaf    keyPrefixes | records
///     branch  keyPrefixes | separators | children | childStats
final class BTreeNode: ManagedBuffer<BTreeNodeHeader, UInt64> {
  /// The maximum number of records or children per node. 64 key prefixes fill 8 cache lines, of
  /// which a search touches about 4. Copying a leaf costs 1 KiB and 64 retains.
  static let capacity = 64

  static func make(height: Int, skip: Int) -> BTreeNode {
    let words = height == 0 ? 2 * capacity : 7 * capacity
    let buffer = BTreeNode.create(minimumCapacity: words) { _ in
      BTreeNodeHeader(count: 0, height: height, skip: skip)
    }
    let node = unsafeDowncast(buffer, to: BTreeNode.self)
    node.clearPrefixes(from: 0)
    return node
  }

  /// Sets the unused prefix slots from `start` on to `UInt64.max`, so that searches ignore them.
  func clearPrefixes(from start: Int) {
    (keyPrefixes + start).update(repeating: .max, count: BTreeNode.capacity - start)
  }

  deinit {
    let count = info.count
    if isLeaf {
      records.deinitialize(count: count)
    } else {
      separators.deinitialize(count: max(0, count - 1))
      children.deinitialize(count: count)
    }
  }

  /// The node's header, accessed through a pointer. Using `ManagedBuffer.header` would add a
  /// runtime exclusivity check that costs as much as searching the node.
  var info: BTreeNodeHeader {
    get { withUnsafeMutablePointerToHeader { $0.pointee } }
    set { withUnsafeMutablePointerToHeader { $0.pointee = newValue } }
  }

  var isLeaf: Bool { info.height == 0 }
  var count: Int { info.count }
  var isFull: Bool { info.count == BTreeNode.capacity }

  // A pointer to one of the arrays stored inline in this node. It is valid while the node is alive;
  // every caller retains the node or its tree.
  private func region<Value>(_ number: Int, of type: Value.Type) -> UnsafeMutablePointer<Value> {
    withUnsafeMutablePointerToElements {
      UnsafeMutableRawPointer($0 + number * BTreeNode.capacity).assumingMemoryBound(to: type)
    }
  }
  var keyPrefixes: UnsafeMutablePointer<UInt64> { region(0, of: UInt64.self) }
  var records: UnsafeMutablePointer<VersionRecord> { region(1, of: VersionRecord.self) }
  var separators: UnsafeMutablePointer<SeparatorKey> { region(1, of: SeparatorKey.self) }
  var children: UnsafeMutablePointer<BTreeNode> { region(2, of: BTreeNode.self) }
  var childStats: UnsafeMutablePointer<SubtreeStats> { region(3, of: SubtreeStats.self) }

  // Loads a child without retaining it. Reinterpreting the memory is safe because strong and
  // `Unmanaged` references have the same one-word layout.
  func unretainedChild(at index: Int) -> Unmanaged<BTreeNode> {
    UnsafeRawPointer(children).load(
      fromByteOffset: index * MemoryLayout<Unmanaged<BTreeNode>>.stride,
      as: Unmanaged<BTreeNode>.self)
  }

  /// The record at `index`, unretained. Valid only while the record stays in this leaf.
  func unretainedRecord(at index: Int) -> Unmanaged<VersionRecord> {
    UnsafeRawPointer(records).load(
      fromByteOffset: index * MemoryLayout<Unmanaged<VersionRecord>>.stride,
      as: Unmanaged<VersionRecord>.self)
  }

  /// A pointer to the key of the record at `index`. Valid only while the record stays in this leaf.
  func keyOfRecord(at index: Int) -> UnsafeRawBufferPointer {
    unretainedRecord(at: index)._withUnsafeGuaranteedRef { $0.key }
  }

  /// The key and revision of the record at `index`. The key is borrowed, and valid only while the
  /// record stays in this leaf.
  func positionOfRecord(at index: Int) -> KeyPosition {
    unretainedRecord(at: index)._withUnsafeGuaranteedRef { $0.position }
  }

  private func unretainedSeparator(at index: Int) -> Unmanaged<SeparatorKey> {
    UnsafeRawPointer(separators).load(
      fromByteOffset: index * MemoryLayout<Unmanaged<SeparatorKey>>.stride,
      as: Unmanaged<SeparatorKey>.self)
  }

  /// The key and revision of the separator at `index`. The key is borrowed, and valid only while
  /// the separator stays in this node.
  func positionOfSeparator(at index: Int) -> KeyPosition {
    unretainedSeparator(at: index)._withUnsafeGuaranteedRef { $0.position }
  }

  /// The number of records in the whole subtree.
  var recordCount: Int { isLeaf ? count : (0..<count).reduce(0) { $0 + childStats[$1].records } }

  /// The subtree's record count and size. For a leaf, this reads every record.
  var stats: SubtreeStats {
    guard isLeaf else { return (0..<count).reduce(into: SubtreeStats()) { $0 += childStats[$1] } }
    return (0..<count).reduce(into: SubtreeStats()) { sum, index in
      sum += unretainedRecord(at: index)._withUnsafeGuaranteedRef { $0.stats }
    }
  }

  func copy() -> BTreeNode {
    let other = BTreeNode.make(height: info.height, skip: info.skip)
    other.info.count = count
    other.keyPrefixes.update(from: keyPrefixes, count: BTreeNode.capacity)
    if isLeaf {
      other.records.initialize(from: records, count: count)
    } else {
      other.separators.initialize(from: separators, count: max(0, count - 1))
      other.children.initialize(from: children, count: count)
      other.childStats.initialize(from: childStats, count: count)
    }
    return other
  }

  /// Recomputes the common prefix length and cached key prefixes after the node's bounding
  /// separators change.
  func rebuildPrefixes(low: UnsafePointer<SeparatorKey>?, high: UnsafePointer<SeparatorKey>?) {
    let skip = SeparatorKey.commonPrefixLength(low, high)
    info.skip = skip
    if isLeaf {
      for i in 0..<count { keyPrefixes[i] = KeyOrder.keyPrefix(records[i].key, skip: skip) }
      clearPrefixes(from: count)
    } else {
      for i in 0..<max(0, count - 1) {
        keyPrefixes[i] = KeyOrder.keyPrefix(separators[i].position.key, skip: skip)
      }
      clearPrefixes(from: max(0, count - 1))
    }
  }
}
