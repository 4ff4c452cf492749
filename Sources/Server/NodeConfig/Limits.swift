enum Limits {
  /// Maximum size of node.yaml in bytes. A real configuration is about a page of text, so a larger
  /// file was probably specified by mistake.
  static let fileBytes = 1 << 20
  /// The values in node.yaml after aliases are expanded. A real one has fewer than a thousand.
  static let values = 100_000
  /// The maximum YAML nesting. Settings need three levels; more lets an error name a misplaced key.
  static let depth = 16
  /// The `%TAG` and `%YAML` lines in any YAML file. Real files have at most a few.
  static let directives = 1000
  /// How much of a YAML tag an error repeats. Real tags are a word or a short URI.
  static let tagCharacters = 64
  /// Warnings about ignored tags. A real file has fewer settings.
  static let tagWarnings = 100
}
