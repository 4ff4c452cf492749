extension Collection where Element: Sendable {
  /// Like `map`, with up to `Limits.copyRequests` transformations at a time.
  func concurrentMap<Value: Sendable>(
    isolation: isolated (any Actor)? = #isolation,
    _ transform: @escaping @Sendable (Element) async throws -> Value
  ) async throws -> [Value] {
    try await withThrowingTaskGroup(of: (offset: Int, value: Value).self) { group in
      var results: [(offset: Int, value: Value)] = []
      for (offset, element) in enumerated() {
        if offset >= Limits.copyRequests, let result = try await group.next() {
          results.append(result)
        }
        group.addTask { (offset, try await transform(element)) }
      }
      while let result = try await group.next() { results.append(result) }
      return results.sorted { $0.offset < $1.offset }.map(\.value)
    }
  }
}
