internal import BinaryCodec
internal import ClientProtocol
internal import KeyValueStore

/// An interval tree of watched key ranges: an AVL tree ordered by range start and tag, whose nodes
/// also record the greatest range end in their subtree. Insertion, removal and finding each match
/// take logarithmic time.
struct WatchIndex: Sendable {
  /// A position in the tree's order. It stays valid while the tree changes.
  struct Entry: Sendable {
    let start: Bytes
    let tag: UInt64

    fileprivate func precedes(_ other: Entry) -> Bool {
      let order = KeyOrder.compare(start, to: other.start)
      return order == 0 ? tag < other.tag : order < 0
    }
  }

  private struct Node {
    var entry = Entry(start: [], tag: 0)
    /// Exclusive. Nil if the range is unbounded.
    var end: Bytes? = []
    var left = 0
    var right = 0
    var height = 0
    /// The node with the greatest `end` in this subtree.
    var greatest = 0
  }

  /// Nodes refer to each other by index. Node 0 stands for every empty subtree.
  private var nodes = [Node()]
  private var free: [Int] = []
  private var root = 0

  var count: Int { nodes.count - 1 - free.count }
  var height: Int { nodes[root].height }

  /// - Precondition: `tag` is not in the index.
  mutating func insert(_ range: KeyRange, _ tag: UInt64) {
    let end: Bytes? =
      switch range.end {
      case .single: range.start + [0]
      case .before(let bound): bound
      case .unbounded: nil
      }
    let new = free.popLast() ?? nodes.count
    let node = Node(entry: Entry(start: range.start, tag: tag), end: end, height: 1, greatest: new)
    if new == nodes.count { nodes.append(node) } else { nodes[new] = node }
    root = insert(new, under: root)
  }

  mutating func remove(_ range: KeyRange, _ tag: UInt64) {
    root = remove(Entry(start: range.start, tag: tag), under: root)
    if root == 0 { self = WatchIndex() }
  }

  /// Visits the ranges after `cursor` in order, until `body` returns false.
  /// - Parameter key: If set, only the ranges that contain it are visited.
  /// - Returns: False if `body` did.
  func visit(containing key: Bytes?, after cursor: Entry?, _ body: (Entry) -> Bool) -> Bool {
    visit(root, key, cursor, body)
  }

  private func visit(_ node: Int, _ key: Bytes?, _ cursor: Entry?, _ body: (Entry) -> Bool) -> Bool
  {
    guard node != 0, ends(nodes[node].greatest, after: key) else { return true }
    let entry = nodes[node].entry
    if let cursor, !cursor.precedes(entry) { return visit(nodes[node].right, key, cursor, body) }
    guard visit(nodes[node].left, key, cursor, body) else { return false }
    if let key, KeyOrder.compare(key, to: entry.start) < 0 { return true }
    if ends(node, after: key), !body(entry) { return false }
    return visit(nodes[node].right, key, nil, body)
  }

  private func ends(_ node: Int, after key: Bytes?) -> Bool {
    guard let key, let end = nodes[node].end else { return true }
    return KeyOrder.compare(key, to: end) < 0
  }

  // MARK: Subtree operations, which return the subtree's new root

  private mutating func insert(_ new: Int, under node: Int) -> Int {
    guard node != 0 else { return new }
    let (left, right) = children(of: node)
    return nodes[new].entry.precedes(nodes[node].entry)
      ? balance(insert(new, under: left), node, right)
      : balance(left, node, insert(new, under: right))
  }

  private mutating func remove(_ entry: Entry, under node: Int) -> Int {
    guard node != 0 else { return 0 }
    let (left, right) = children(of: node)
    guard entry.tag == nodes[node].entry.tag else {
      return entry.precedes(nodes[node].entry)
        ? balance(remove(entry, under: left), node, right)
        : balance(left, node, remove(entry, under: right))
    }
    nodes[node] = Node()
    free.append(node)
    guard right != 0 else { return left }
    let (successor, rest) = detachFirst(under: right)
    return balance(left, successor, rest)
  }

  private mutating func detachFirst(under node: Int) -> (first: Int, rest: Int) {
    let (left, right) = children(of: node)
    guard left != 0 else { return (node, right) }
    let (first, rest) = detachFirst(under: left)
    return (first, balance(rest, node, right))
  }

  /// Links two subtrees whose heights differ by at most two, with a rotation if necessary.
  private mutating func balance(_ left: Int, _ node: Int, _ right: Int) -> Int {
    if nodes[left].height > nodes[right].height + 1 {
      let (outer, inner) = children(of: left)
      guard nodes[inner].height > nodes[outer].height else {
        return link(outer, left, link(inner, node, right))
      }
      let (low, high) = children(of: inner)
      return link(link(outer, left, low), inner, link(high, node, right))
    }
    if nodes[right].height > nodes[left].height + 1 {
      let (inner, outer) = children(of: right)
      guard nodes[inner].height > nodes[outer].height else {
        return link(link(left, node, inner), right, outer)
      }
      let (low, high) = children(of: inner)
      return link(link(left, node, low), inner, link(high, right, outer))
    }
    return link(left, node, right)
  }

  private mutating func link(_ left: Int, _ node: Int, _ right: Int) -> Int {
    nodes[node].left = left
    nodes[node].right = right
    nodes[node].height = 1 + max(nodes[left].height, nodes[right].height)
    nodes[node].greatest = endingLast(endingLast(node, nodes[left].greatest), nodes[right].greatest)
    return node
  }

  private func endingLast(_ first: Int, _ second: Int) -> Int {
    guard let end = nodes[first].end else { return first }
    return ends(second, after: end) ? second : first
  }

  private func children(of node: Int) -> (Int, Int) { (nodes[node].left, nodes[node].right) }
}
