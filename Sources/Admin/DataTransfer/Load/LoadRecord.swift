internal import BinaryCodec

/// One record of the input, and where the input stood behind it.
struct LoadRecord: Equatable, Sendable {
  /// Counts records from 0.
  let number: Int
  let key: Bytes
  let value: Bytes
  let end: InputMark

  var bytes: Int { key.count + value.count }

  /// Whether it may be the names of a table's columns.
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

/// A place in the input, recognisable when the same input is read again.
struct InputMark: Hashable, Sendable {
  /// Records before it.
  var records = 0
  /// Bytes before it.
  var bytes: UInt64 = 0
  /// CRC32C of those bytes.
  var checksum: UInt32 = 0
}
