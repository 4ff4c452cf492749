extension String {
  /// Truncates to at most `bytes` UTF-8 bytes, at a character boundary.
  package func clipped(to bytes: Int) -> String {
    var text = self
    while text.utf8.count > bytes { text.removeLast() }
    return text
  }
}
