internal import BinaryCodec

/// A key-value record and the input position just after it.
struct LoadRecord: Equatable, Sendable {
  /// The zero-based index of the record in the input.
  let number: Int
  let key: Bytes
  let value: Bytes
  let end: InputPosition

  var bytes: Int { key.count + value.count }

  /// Describes what kind of non-data row this looks like, such as "a total". Nil if it is just
  /// data.
  /// - Parameter header: The cells of the table's header row, if it has one.
  func nonDataRowKind(under header: [Bytes]?) -> String? {
    if key.starts(with: "\u{FEFF}".utf8) { return "the start of another file" }
    if key.starts(with: "# ".utf8) { return "a comment" }
    if let header, header == [key, value] || number == 0 && resemblesHeader { return "a header" }
    // This runs for every record, so it avoids making strings of most of them.
    guard key.count <= 200, key.indexOfByte(of: UInt8(ascii: "/")) == nil || value.isEmpty else {
      return nil
    }
    let text = String(decoding: key, as: UTF8.self)
    let words = text.lowercased().split { " :".contains($0) }
    if number > 0, words == ["key"], resemblesHeader { return "a header" }
    let isCapitalized = text.first?.isUppercase == true
    if isCapitalized, Self.totals.contains(words.joined(separator: " ")) { return "a total" }
    let isWord = isCapitalized && text.allSatisfy(\.isLetter) && text != text.uppercased()
    let isPhrase = text.contains(" ") && !text.prefix { $0 != " " }.contains("/")
    return value.isEmpty && (isPhrase || isWord && number == 0) ? "a title or a note" : nil
  }

  /// Whether both fields are common column names, such as `user_id` and `Description`.
  var resemblesHeader: Bool {
    [key, value].allSatisfy { field in
      guard field.count <= 32 else { return false }
      let words = String(decoding: field, as: UTF8.self).lowercased().split { " _-".contains($0) }
      return words.allSatisfy { $0.allSatisfy(\.isLetter) }
        && words.last.map { Self.columnNames.contains($0) } == true
    }
  }

  /// The labels that spreadsheets give to their rows of sums.
  private static let totals: Set<String> = [
    "total", "totals", "subtotal", "grand total", "sum", "summe", "gesamt", "gesamtergebnis",
    "totale", "totaal", "total général", "total general", "итого",
  ]

  private static let columnNames: Set<Substring> = [
    "address", "amount", "code", "content", "count", "data", "description", "email", "host",
    "hostname", "id", "key", "keys", "label", "name", "package", "path", "price", "setting", "sku",
    "text", "title", "url", "user", "username", "val", "value", "values", "version",
  ]
}

/// A position in the input, with a checksum to verify that a resumed load reads the same data.
struct InputPosition: Hashable, Sendable {
  /// The number of records before this position.
  var records = 0
  /// The byte offset.
  var bytes: UInt64 = 0
  /// The CRC32C of all bytes before this position.
  var checksum: UInt32 = 0
}
