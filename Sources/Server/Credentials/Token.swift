internal import BinaryCodec
internal import JSONText

/// Lets its bearer in as a user, until it ends or the user gets another password or other rights.
///
/// ```
/// version u8 | user, sized | password's number u64 | number of the rights u64 | end u64
/// | signature
/// ```
/// in base64. The key that signs it comes from the password; so every node can judge a token by
/// what it knows of the user, and no secret is kept anywhere.
struct Token: Hashable, Sendable {
  let user: String
  let password: UInt64
  let rights: UInt64
  /// Milliseconds since 1970.
  let end: UInt64

  private static let version: UInt8 = 1
  private static let signatureBytes = 64

  private var message: [UInt8] {
    var writer = ByteWriter()
    writer.write(Self.version)
    writer.write(text: user)
    writer.write(password)
    writer.write(rights)
    writer.write(end)
    return writer.bytes
  }

  func signed(by key: SecretKey) -> String? {
    let message = message
    return key.signature(of: message).map {
      String(decoding: Base64.encoded((message + $0)[...]), as: UTF8.self)
    }
  }

  /// What the text says, and the bytes whose signature must be checked.
  static func read(_ text: Bytes) -> (token: Token, message: [UInt8], signature: [UInt8])? {
    guard text.count <= Limits.token, let bytes = Base64.decode(text),
      bytes.count > signatureBytes
    else { return nil }
    let message = bytes.dropLast(signatureBytes)
    var reader = ByteReader(message)
    guard (try? reader.readUInt8()) == version,
      let user = try? reader.readText(limit: Limits.token), let password = try? reader.readUInt64(),
      let rights = try? reader.readUInt64(), let end = try? reader.readUInt64(),
      (try? reader.finish()) != nil
    else { return nil }
    return (
      Token(user: user, password: password, rights: rights, end: end), Array(message),
      Array(bytes.suffix(signatureBytes))
    )
  }
}
