internal import Determinism

extension ChunkedMap {
  /// Visits all entries in ascending order.
  func visitAll(_ body: (Key, Value) -> Void) {
    visit { key, value in
      body(key, value)
      return true
    }
  }

  func map<Result>(_ transform: (Key, Value) -> Result) -> [Result] {
    var results: [Result] = []
    results.reserveCapacity(count)
    visitAll { results.append(transform($0, $1)) }
    return results
  }
}
