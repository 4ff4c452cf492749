/// A directed graph of which nodes can send to which, stored as one bit per ordered pair.
///
/// Node indexes start at 0.
package struct ConnectivityGraph: Hashable, Sendable {
  package let count: Int
  private var bits: UInt64

  /// Creates a graph with no links.
  /// - Precondition: At most 8 nodes, so that all pairs fit in 64 bits.
  package init(none count: Int) {
    precondition((1...8).contains(count), "ConnectivityGraph: \(count) nodes")
    self.count = count
    bits = 0
  }

  /// Creates a fully connected graph.
  package init(all count: Int) {
    self.init(none: count)
    for from in 0..<count { for to in 0..<count where from != to { self[from, to] = true } }
  }

  /// Creates an undirected graph from a bit mask, in which bit k connects the k-th pair of nodes.
  package init(graph: Int, of count: Int) {
    self.init(none: count)
    for (index, pair) in Self.pairs(count).enumerated() where graph >> index & 1 == 1 {
      connect(pair.0, pair.1)
    }
  }

  /// Returns all unordered pairs of nodes. The pair at index k corresponds to bit k in
  /// `init(graph:of:)`.
  package static func pairs(_ count: Int) -> [(Int, Int)] {
    (0..<count).flatMap { a in (a + 1..<count).map { (a, $0) } }
  }

  package subscript(from: Int, to: Int) -> Bool {
    get { bits >> UInt64(from * count + to) & 1 == 1 }
    set {
      let bit: UInt64 = 1 << UInt64(from * count + to)
      bits = newValue ? bits | bit : bits & ~bit
    }
  }

  /// Links two nodes in both directions.
  package mutating func connect(_ a: Int, _ b: Int) {
    self[a, b] = true
    self[b, a] = true
  }

  package mutating func cut(_ a: Int, _ b: Int) {
    self[a, b] = false
    self[b, a] = false
  }

  /// The node itself and all nodes that it has a two-way link with.
  package func circle(of node: Int) -> [Int] {
    (0..<count).filter { $0 == node || (self[node, $0] && self[$0, node]) }
  }

  /// The smallest number of nodes that is more than half.
  package var majority: Int { count / 2 + 1 }

  /// Whether a majority of the nodes can reach each other, directly or indirectly, over two-way
  /// links.
  package var hasConnectedMajority: Bool {
    (0..<count).contains { component(of: $0).count >= majority }
  }

  private func component(of start: Int) -> [Int] {
    var reached = [start]
    var next = 0
    while next < reached.count {
      for other in circle(of: reached[next]) where !reached.contains(other) {
        reached.append(other)
      }
      next += 1
    }
    return reached
  }
}

extension ConnectivityGraph: CustomStringConvertible {
  /// Lists the links by 1-based node ID: `1-2` is two-way, and `3>4` is one-way.
  package var description: String {
    let edges = Self.pairs(count).compactMap { a, b -> String? in
      switch (self[a, b], self[b, a]) {
      case (true, true): "\(a + 1)-\(b + 1)"
      case (true, false): "\(a + 1)>\(b + 1)"
      case (false, true): "\(b + 1)>\(a + 1)"
      case (false, false): nil
      }
    }
    return edges.isEmpty ? "no links" : edges.joined(separator: " ")
  }
}
