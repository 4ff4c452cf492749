internal import BinaryCodec
internal import JSONText

/// Recognizes values that are JSON documents, and versions that break them.
enum JSONDocument {
  /// Numbers and words such as `true` do not count, because they are usually plain text.
  static func isValid(_ value: Bytes) -> Bool {
    var scanner = JSONScanner(value)
    return [.object, .array].contains(try? scanner.peek()) && syntaxError(in: value) == nil
  }

  /// Nil also if the value is nested more deeply than the scanner can check.
  static func syntaxError(in value: Bytes) -> String? {
    var scanner = JSONScanner(value)
    do throws(JSONError) {
      try scanner.skipValue()
      try scanner.finish()
      return nil
    } catch {
      if case .tooDeep = error { return nil }
      return "line \(value.prefix(scanner.offset).count { $0 == 0x0a } + 1): \(error)"
    }
  }
}
