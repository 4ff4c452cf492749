import ClusterHarness

enum BinaryPaths {
  static let current = try? ExecutablePaths.find()
}
