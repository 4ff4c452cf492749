package import BinaryCodec
package import ClientProtocol
internal import Crypto
internal import CryptoExtras
internal import FoundationEssentials

/// A signing key derived from a password and salt. It is never stored: it exists only to verify the
/// password and sign the resulting token.
struct PasswordDerivedKey: Sendable {
  private let seed: [UInt8]

  /// Derives the key with scrypt. This takes about 0.2 s, so never call it on an event loop.
  /// - Returns: Nil if the scrypt parameters exceed the limits.
  init?(_ password: Bytes, salt: Bytes, cost: UInt8, passes: UInt8) {
    guard (1...Limits.maxCost).contains(cost), (1...Limits.maxPasses).contains(passes),
      let key = try? KDF.Scrypt.deriveKey(
        from: Array(password), salt: Array(salt), outputByteCount: 32, rounds: 1 << Int(cost),
        blockSize: 8, parallelism: Int(passes))
    else { return nil }
    seed = key.withUnsafeBytes { Array($0) }
  }

  private var key: Curve25519.Signing.PrivateKey? {
    try? Curve25519.Signing.PrivateKey(rawRepresentation: seed)
  }

  var publicKey: Bytes { (key.map { Array($0.publicKey.rawRepresentation) } ?? [])[...] }

  func signature(of message: [UInt8]) -> [UInt8]? {
    (try? key?.signature(for: message)).map { Array($0) }
  }
}

extension PasswordRecord {
  /// Hashes a new password with the default parameters. Takes about 0.2 s.
  package static func make(_ password: Bytes) -> PasswordRecord? {
    let (salt, cost, passes) = (randomSalt(), Limits.cost, Limits.passes)
    return PasswordDerivedKey(password, salt: salt, cost: cost, passes: passes).map {
      PasswordRecord(salt: salt, cost: cost, passes: passes, publicKey: $0.publicKey)
    }
  }

  static func randomSalt() -> Bytes { (0..<16).map { _ in UInt8.random(in: 0...255) }[...] }

  /// The derived key, or nil if the password is wrong.
  func key(of password: Bytes) -> PasswordDerivedKey? {
    guard let key = PasswordDerivedKey(password, salt: salt, cost: cost, passes: passes) else {
      return nil
    }
    return key.publicKey == publicKey ? key : nil
  }

  func verifies(_ signature: [UInt8], of message: [UInt8]) -> Bool {
    let key = try? Curve25519.Signing.PublicKey(rawRepresentation: Array(publicKey))
    return key?.isValidSignature(signature, for: message) ?? false
  }
}
