import Testing

extension WriteWorkload.WriteResults {
  /// Checks that the cluster has every acknowledged write and no rejected one, and that revisions
  /// only increased.
  func verify(
    on cluster: Cluster, prefix: String, _ location: SourceLocation = #_sourceLocation
  ) async throws {
    let found = try await cluster.readAll(prefix)
    let lost = acknowledged.filter { found[$0.key] != $0.value }.keys.sorted()
    #expect(lost.isEmpty, "acknowledged, but not there: \(lost)", sourceLocation: location)
    let unexpected = rejected.filter { found[$0] != nil }.sorted()
    #expect(unexpected.isEmpty, "refused, but there: \(unexpected)", sourceLocation: location)
    #expect(
      revisionRegressions.isEmpty, "revisions went back: \(revisionRegressions)",
      sourceLocation: location)
    #expect(!acknowledged.isEmpty, "nobody wrote anything", sourceLocation: location)
  }
}
