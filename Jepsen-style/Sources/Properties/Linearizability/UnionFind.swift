/// Disjoint sets of integers (union-find with path halving).
struct UnionFind {
  private var parent: [Int] = []

  mutating func root(of member: Int) -> Int {
    while parent.count <= member { parent.append(parent.count) }
    var member = member
    while parent[member] != member {
      parent[member] = parent[parent[member]]
      member = parent[member]
    }
    return member
  }

  /// Merges two sets. The smaller root becomes the root of the union.
  mutating func join(_ a: Int, _ b: Int) {
    let (a, b) = (root(of: a), root(of: b))
    parent[max(a, b)] = min(a, b)
  }
}
