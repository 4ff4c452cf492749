enum Limits {
  /// Maximum size of node.yaml in bytes. A real configuration is about a page of text, so a larger
  /// file was probably specified by mistake.
  static let fileBytes = 1 << 20
  /// The values in node.yaml after aliases are expanded. A real one has fewer than a thousand.
  static let values = 100_000
  /// Settings nest three levels deep. The rest lets an error name the misplaced key.
  static let depth = 16
}
