internal import BinaryCodec
public import ClientProtocol
internal import RaftTypes

extension LockGuard {
  /// The value of the `If-Lock` header: `name@token`, with the name percent-encoded.
  public var headerText: String { "\(URLBuilder.percentEncoded(name))@\(token.number)" }

  /// Returns nil if `text` is not a valid `If-Lock` header value.
  public init?(headerText text: String) {
    let bytes = Array(text.utf8)
    guard let at = bytes.lastIndex(of: UInt8(ascii: "@")), at > 0,
      let token = UInt64(String(decoding: bytes[(at + 1)...], as: UTF8.self)),
      let name = Self.decoded(bytes[..<at])
    else { return nil }
    self.init(name: name, token: Revision(token))
  }

  private static func decoded(_ text: Bytes) -> Bytes? {
    var (name, rest) = ([UInt8](), text)
    while let byte = rest.popFirst() {
      guard byte == UInt8(ascii: "%") else {
        name.append(byte)
        continue
      }
      let digits = String(decoding: rest.prefix(2), as: UTF8.self)
      guard digits.utf8.count == 2, digits.first != "+", let byte = UInt8(digits, radix: 16) else {
        return nil
      }
      name.append(byte)
      rest = rest.dropFirst(2)
    }
    return name[...]
  }
}
