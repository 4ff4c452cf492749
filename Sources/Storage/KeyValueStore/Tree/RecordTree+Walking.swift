internal import CPrefetch

extension RecordTree {
  /// Whether `body` holds for all records of a range that were written at `revision` or later, in
  /// the order of their keys; it ends with the first for which it does not.
  ///
  /// What is older is left out where a whole node is: for other records `body` must hold, too.
  ///
  /// Records lie anywhere in memory. All that a leaf has of the range are asked for before the
  /// first is looked at, so that they come together.
  func allSatisfy(
    in bounds: Bounds, since revision: UInt64 = 0, _ body: (Record) -> Bool
  ) -> Bool {
    guard bounds.high.map({ bounds.low.precedes($0) }) ?? true else { return true }
    return Self.allSatisfy(root, from: bounds.low, to: bounds.high, since: revision, body)
  }

  // Nil: the node does not reach as far as that end of the range.
  private static func allSatisfy(
    _ node: Node, from low: Position?, to high: Position?, since revision: UInt64,
    _ body: (Record) -> Bool
  ) -> Bool {
    guard !node.isLeaf else {
      let first = low.map { node.lowerBound($0) } ?? 0
      let places = first..<max(first, high.map { node.lowerBound($0) } ?? node.count)
      for place in places { quoin_prefetch(node.unretainedRecord(at: place).toOpaque()) }
      return places.allSatisfy { node.unretainedRecord(at: $0)._withUnsafeGuaranteedRef(body) }
    }
    let first = low.map { node.child(of: $0) } ?? 0
    let last = high.map { node.child(of: $0, leftOf: true) } ?? node.count - 1
    for index in first..<max(first, last + 1) where node.tallies[index].newest >= revision {
      let holds = node.unretainedChild(at: index)._withUnsafeGuaranteedRef {
        allSatisfy(
          $0, from: index == first ? low : nil, to: index == last ? high : nil, since: revision,
          body)
      }
      guard holds else { return false }
    }
    return true
  }
}
