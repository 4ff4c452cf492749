/// The operation orders of all search candidates, stored as a tree with parent pointers. It is used
/// only to report counterexamples.
struct LinearizationOrderTree: Sendable {
  /// The root of the tree, which represents the empty order.
  static let start: Int32 = -1

  private var parents: [Int32] = []
  private var operations: [Int32] = []
  private var sizeAfterCollection = 1 << 16

  var count: Int { parents.count }

  mutating func append(_ operation: Int, after node: Int32) -> Int32 {
    parents.append(node)
    operations.append(Int32(operation))
    return Int32(parents.count - 1)
  }

  /// The last `limit` operations up to `node`, in the order in which they took effect.
  func order(to node: Int32, limit: Int) -> [Int] {
    var order: [Int] = []
    var node = node
    while node != Self.start, order.count < limit {
      order.append(Int(operations[Int(node)]))
      node = parents[Int(node)]
    }
    return order.reversed()
  }

  /// Returns the number of operations on the path from the root to `node`.
  func length(to node: Int32) -> Int {
    var length = 0
    var node = node
    while node != Self.start {
      length += 1
      node = parents[Int(node)]
    }
    return length
  }

  /// Whether the tree has doubled in size since the last garbage collection.
  var isDueForCollection: Bool { parents.count > 2 * sizeAfterCollection }

  /// Removes all nodes other than `nodes` and their ancestors, and renumbers `nodes` in place.
  mutating func collect(_ nodes: inout [Int32]) {
    var kept = [Bool](repeating: false, count: parents.count)
    for node in nodes {
      var node = node
      while node != Self.start, !kept[Int(node)] {
        kept[Int(node)] = true
        node = parents[Int(node)]
      }
    }
    // A node's index is always greater than its parent's, so one forward pass can renumber all
    // nodes.
    var renumbered = [Int32](repeating: Self.start, count: parents.count)
    var next = 0
    for node in parents.indices where kept[node] {
      let previous = parents[node]
      parents[next] = previous == Self.start ? Self.start : renumbered[Int(previous)]
      operations[next] = operations[node]
      renumbered[node] = Int32(next)
      next += 1
    }
    parents.removeSubrange(next...)
    operations.removeSubrange(next...)
    sizeAfterCollection = max(next, 1 << 16)
    for index in nodes.indices where nodes[index] != Self.start {
      nodes[index] = renumbered[Int(nodes[index])]
    }
  }
}
