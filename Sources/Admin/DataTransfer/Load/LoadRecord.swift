internal import BinaryCodec

/// A key-value record and the input position just after it.
struct LoadRecord: Equatable, Sendable {
  /// The zero-based index of the record in the input.
  let number: Int
  let key: Bytes
  let value: Bytes
  let end: InputPosition

  var bytes: Int { key.count + value.count }

  /// Whether the record consists of the column names `key` and `value`, ignoring case.
  var isHeader: Bool {
    [key, value].map { String(decoding: $0.prefix(8), as: UTF8.self).lowercased() }
      == ["key", "value"]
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
