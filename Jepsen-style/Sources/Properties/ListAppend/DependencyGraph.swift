/// The graph of ordering dependencies between transactions.
struct DependencyGraph: Sendable {
  /// The kinds of dependency, as an option set so that searches can filter edges.
  struct EdgeKinds: OptionSet, Hashable, Sendable {
    let rawValue: UInt8
    /// The target transaction appended to a list after the source did.
    static let writeWrite = EdgeKinds(rawValue: 1)
    /// The target transaction read an element that the source appended.
    static let writeRead = EdgeKinds(rawValue: 2)
    /// The source transaction read a list without an element that the target appended.
    static let readWrite = EdgeKinds(rawValue: 4)
    /// One process completed the source transaction before starting the target.
    static let process = EdgeKinds(rawValue: 8)
    /// The source transaction completed before the target began.
    static let realTime = EdgeKinds(rawValue: 16)
  }

  struct Edge: Hashable, Sendable {
    let from: Int
    let to: Int
    let reason: EdgeKinds
    /// The list that causes the dependency, or -1 for process and real-time edges.
    let key: Int
  }

  private(set) var edges: [[Edge]]

  init(nodes: Int) { edges = Array(repeating: [], count: nodes) }

  mutating func addNode() -> Int {
    edges.append([])
    return edges.count - 1
  }

  /// Adds an edge, ignoring self-loops.
  mutating func add(_ from: Int, before to: Int, _ reason: EdgeKinds, key: Int = -1) {
    guard from != to else { return }
    edges[from].append(Edge(from: from, to: to, reason: reason, key: key))
  }

  /// The strongly connected components with more than one node, using only edges in `reasons`. The
  /// search (Tarjan, 1972) is iterative, because its depth can reach the history's length.
  func components(_ reasons: EdgeKinds) -> [[Int]] {
    var search = StronglyConnectedComponentSearch(nodes: edges.count)
    return search.run(edges, reasons)
  }

  /// Returns a shortest path that uses only edge kinds in `reasons` and nodes accepted by `allows`,
  /// or nil if there is none.
  func path(
    from start: Int, to goal: Int, _ reasons: EdgeKinds, through allows: (Int) -> Bool
  ) -> [Edge]? {
    var reachedBy: [Int: Edge] = [:]
    var queue = [start]
    var next = 0
    while next < queue.count {
      let node = queue[next]
      next += 1
      for edge in edges[node] where !edge.reason.isDisjoint(with: reasons) && allows(edge.to) {
        guard edge.to != start || goal == start, reachedBy[edge.to] == nil else { continue }
        reachedBy[edge.to] = edge
        if edge.to == goal { return trace(reachedBy, from: start, to: goal) }
        queue.append(edge.to)
      }
    }
    return nil
  }

  private func trace(_ reachedBy: [Int: Edge], from start: Int, to goal: Int) -> [Edge] {
    var path: [Edge] = []
    var node = goal
    repeat {
      guard let edge = reachedBy[node] else { preconditionFailure("\(node) was not reached") }
      path.append(edge)
      node = edge.from
    } while node != start
    return path.reversed()
  }
}
