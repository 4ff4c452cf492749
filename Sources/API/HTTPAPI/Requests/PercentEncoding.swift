internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices

/// Percent-decoding according to RFC 3986, section 2.1.
enum PercentEncoding {
  /// Decodes a query value. Unlike in a path, `+` means a space here, as in HTML forms and most
  /// libraries; a literal plus sign is %2B.
  static func decode(query text: Bytes) throws(ClientError) -> Bytes {
    guard text.contains(UInt8(ascii: "+")) else { return try decode(text) }
    return try decode(text.map { $0 == UInt8(ascii: "+") ? UInt8(ascii: " ") : $0 }[...])
  }

  /// Decodes `text`, returning it without copying if it contains no escapes.
  static func decode(_ text: Bytes) throws(ClientError) -> Bytes {
    guard let first = text.firstIndex(of: UInt8(ascii: "%")) else { return text }
    var bytes = Array(text[..<first])
    bytes.reserveCapacity(text.count)
    var index = first
    while index < text.endIndex {
      guard text[index] == UInt8(ascii: "%") else {
        bytes.append(text[index])
        index += 1
        continue
      }
      guard text.endIndex - index >= 3, let high = text[index + 1].hexDigit,
        let low = text[index + 2].hexDigit
      else {
        throw .badRequest("a % in the path or query is not followed by two hexadecimal digits")
      }
      bytes.append(high << 4 | low)
      index += 3
    }
    return bytes[...]
  }
}
