extension BTreeNode {
  /// The index of the leaf's first record at or after `position`, or `count` if there is none.
  @inline(__always)
  func lowerBound(_ position: KeyPosition) -> Int {
    let skip = info.skip
    let keyPrefix = KeyOrder.keyPrefix(position.key, skip: skip)
    let (count, keyPrefixes) = (info.count, keyPrefixes)
    var low = countPrefixesBelow(keyPrefix)
    guard low < count, keyPrefixes[low] == keyPrefix else { return low }
    var high = endOfEqualPrefixes(keyPrefix, from: low, limit: count)
    while low < high {
      let middle = (low &+ high) >> 1
      if positionOfRecord(at: middle).precedes(position, skip: skip) {
        low = middle + 1
      } else {
        high = middle
      }
    }
    return low
  }

  /// The index of the child whose key range contains `position`.
  ///
  /// - Parameter leftOf: whether to choose the left child when a separator equals `position`.
  @inline(__always)
  func child(of position: KeyPosition, leftOf: Bool = false) -> Int {
    let skip = info.skip
    let (last, keyPrefixes) = (info.count - 1, keyPrefixes)
    let keyPrefix = KeyOrder.keyPrefix(position.key, skip: skip)
    var low = countPrefixesBelow(keyPrefix)
    guard low < last, keyPrefixes[low] == keyPrefix else { return low }
    var high = endOfEqualPrefixes(keyPrefix, from: low, limit: last)
    while low < high {
      let middle = (low &+ high) >> 1
      let separator = positionOfSeparator(at: middle)
      let passes =
        leftOf
        ? separator.precedes(position, skip: skip) : !position.precedes(separator, skip: skip)
      if passes { low = middle + 1 } else { high = middle }
    }
    return low
  }

  /// The indexes of the records or children that overlap a range. A nil bound is outside the node.
  @inline(__always)
  func slots(from low: KeyPosition?, to high: KeyPosition?) -> Range<Int> {
    let first = low.map { isLeaf ? lowerBound($0) : child(of: $0) } ?? 0
    let end = high.map { isLeaf ? lowerBound($0) : child(of: $0, leftOf: true) + 1 } ?? count
    return first..<max(first, end)
  }

  // Returns the first index after `start` whose cached key prefix differs from `keyPrefix`, or
  // `limit` if there is none. The prefix at `start` must equal `keyPrefix`.
  @inline(__always)
  private func endOfEqualPrefixes(_ keyPrefix: UInt64, from start: Int, limit: Int) -> Int {
    let next = start &+ 1
    guard next < limit, keyPrefixes[next] == keyPrefix else { return next }
    return keyPrefix == .max ? limit : countPrefixesBelow(keyPrefix &+ 1)
  }

  // Counts the node's cached key prefixes that are less than `keyPrefix`. It compares every eighth
  // prefix to find the right group of eight, then compares the prefixes in that group. Unlike
  // binary search, this has no branch to mispredict and no dependent loads, so a leaf outside the
  // CPU cache costs only one wait for memory. Unused array elements hold `UInt64.max` and are never
  // counted.
  @inline(__always)
  private func countPrefixesBelow(_ keyPrefix: UInt64) -> Int {
    let keyPrefixes = keyPrefixes
    var start = 0
    for eighth in 1...BTreeNode.capacity / 8 {
      start &+= keyPrefixes[8 &* eighth &- 1] < keyPrefix ? 8 : 0
    }
    guard start < BTreeNode.capacity else { return start }
    var below = start
    for i in 0..<8 { below &+= keyPrefixes[start &+ i] < keyPrefix ? 1 : 0 }
    return below
  }
}
