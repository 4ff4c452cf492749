internal import BinaryCodec
internal import JSONText

/// A login token. It is valid until it expires or the user's password changes. It is the base64
/// encoding of:
///
///     version u8 | user, length-prefixed | password version u64 | permissions version u64
///       | expiry u64 | signature
///
/// The signing key is derived from the password at login. Any node can verify a token with the
/// user's public key, so the cluster stores no signing secret.
struct BearerToken: Hashable, Sendable {
  let user: String
  let passwordVersion: UInt64
  /// Only nodes of 0.4.0 compare it.
  let permissionsVersion: UInt64
  /// The token's expiry time, in milliseconds since the Unix epoch.
  let expiry: UInt64
  /// Whether use postpones the expiry. Such a token has version 2 instead of 1.
  let isRenewable: Bool

  private static let signatureBytes = 64

  private var message: [UInt8] {
    var writer = ByteWriter()
    writer.write(UInt8(isRenewable ? 2 : 1))
    writer.write(text: user)
    writer.write(passwordVersion)
    writer.write(permissionsVersion)
    writer.write(expiry)
    return writer.bytes
  }

  func signed(by key: PasswordDerivedKey) -> String? {
    let message = message
    return key.signature(of: message).map {
      String(decoding: Base64.encoded((message + $0)[...]), as: UTF8.self)
    }
  }

  /// Parses a token without verifying its signature.
  static func read(_ text: Bytes) -> (token: BearerToken, message: [UInt8], signature: [UInt8])? {
    guard text.count <= Limits.token, let bytes = Base64.decode(text),
      bytes.count > signatureBytes
    else { return nil }
    let message = bytes.dropLast(signatureBytes)
    var reader = ByteReader(message)
    guard let version = try? reader.readUInt8(), version == 1 || version == 2,
      let user = try? reader.readText(limit: Limits.token),
      let passwordVersion = try? reader.readUInt64(),
      let permissionsVersion = try? reader.readUInt64(), let expiry = try? reader.readUInt64(),
      (try? reader.finish()) != nil
    else { return nil }
    return (
      BearerToken(
        user: user, passwordVersion: passwordVersion, permissionsVersion: permissionsVersion,
        expiry: expiry, isRenewable: version == 2), Array(message),
      Array(bytes.suffix(signatureBytes))
    )
  }
}
