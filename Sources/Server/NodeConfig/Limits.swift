enum Limits {
  /// Maximum size of node.yaml in bytes. A real configuration is about a page of text, so a larger
  /// file was probably specified by mistake.
  static let fileBytes = 1 << 20
}
