extension RandomAccessCollection where Index == Int {
  /// The number of leading elements that satisfy `predicate`, by binary search. No later element
  /// may satisfy it.
  func prefixCount(where predicate: (Element) -> Bool) -> Int {
    var (low, high) = (startIndex, endIndex)
    while low < high {
      let middle = (low + high) / 2
      if predicate(self[middle]) { low = middle + 1 } else { high = middle }
    }
    return low - startIndex
  }
}
