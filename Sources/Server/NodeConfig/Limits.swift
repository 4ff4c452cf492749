enum Limits {
  /// Bytes of node.yaml. A configuration is a page of text; anything larger is the wrong file.
  static let fileBytes = 1 << 20
}
