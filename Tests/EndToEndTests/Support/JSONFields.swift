import JSONText

/// The scalar members of a JSON object, as text.
struct JSONFields {
  private var fields: [String: String] = [:]

  /// Parses `text`. The result is empty if it is not a JSON object.
  init(_ text: some StringProtocol) {
    var scanner = JSONScanner(Array(text.utf8))
    do throws(JSONError) {
      try scanner.beginObject()
      while let name = try scanner.nextMember() {
        let raw = String(decoding: try scanner.skipValue(), as: UTF8.self)
        let isText = raw.hasPrefix("\"") && raw.hasSuffix("\"") && raw.count >= 2
        fields[name] = isText ? String(raw.dropFirst().dropLast()) : raw
      }
    } catch {
      fields = [:]
    }
  }

  subscript(name: String) -> String? { fields[name] }
}
