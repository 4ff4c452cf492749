internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices

/// RFC 3986, section 2.1.
enum PercentEncoding {
  /// The bytes that a value in a query stands for. Forms, and most libraries, write a space as a
  /// plus sign there, and a plus sign as %2B; in a path it stands for itself.
  static func decode(query text: Bytes) throws(ClientError) -> Bytes {
    guard text.contains(UInt8(ascii: "+")) else { return try decode(text) }
    return try decode(text.map { $0 == UInt8(ascii: "+") ? UInt8(ascii: " ") : $0 }[...])
  }

  /// The bytes that `text` stands for; `text` itself, sharing its buffer, when nothing is encoded.
  static func decode(_ text: Bytes) throws(ClientError) -> Bytes {
    guard let first = text.firstIndex(of: UInt8(ascii: "%")) else { return text }
    var bytes = Array(text[..<first])
    bytes.reserveCapacity(text.count)
    var at = first
    while at < text.endIndex {
      guard text[at] == UInt8(ascii: "%") else {
        bytes.append(text[at])
        at += 1
        continue
      }
      guard text.endIndex - at >= 3, let high = text[at + 1].hexDigit,
        let low = text[at + 2].hexDigit
      else {
        throw .badRequest("a % in the path or query is not followed by two hexadecimal digits")
      }
      bytes.append(high << 4 | low)
      at += 3
    }
    return bytes[...]
  }
}
