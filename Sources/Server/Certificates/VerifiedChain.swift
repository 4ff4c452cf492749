internal import Crypto
internal import FoundationEssentials
internal import NIOSSL
internal import SwiftASN1

/// The conditions under which a certificate chain that passed a handshake stays valid.
struct VerifiedChain: Sendable {
  /// The earliest expiry in the chain, including its root.
  var expiry: Date
  /// The CAs in the chain that this node was configured to trust, as returned by `authority`.
  let authorities: Set<SHA256Digest>

  func isValid(trusting trusted: Set<SHA256Digest>, at now: Date) -> Bool {
    now < expiry && authorities.isSubset(of: trusted)
  }

  /// Identifies a CA by its name and key, which stay the same when its certificate is reissued.
  static func authority(_ der: [UInt8]) -> SHA256Digest {
    let fields = ASN1Node.fieldsFromSubject(ofCertificate: der).prefix(2)
    return SHA256.hash(data: fields.isEmpty ? der : fields.flatMap(\.encodedBytes))
  }
}

extension NIOSSLCertificate {
  var expiry: Date { Date(timeIntervalSince1970: TimeInterval(notValidAfter)) }
}

extension ASN1Node {
  /// The subject, the public key and the later fields of a DER certificate; empty if it is
  /// malformed. `Certificate` rejects some signature algorithms that BoringSSL accepts, such as
  /// RSA-PSS.
  static func fieldsFromSubject(ofCertificate der: [UInt8]) -> [ASN1Node] {
    guard case .constructed(let parts)? = try? DER.parse(der).content,
      case .constructed(let fields)? = Array(parts).first?.content
    else { return [] }
    // Skip the optional version, serial number, algorithm, issuer and validity (RFC 5280, 4.1).
    return Array(fields.drop { $0.identifier.tagClass == .contextSpecific }.dropFirst(4))
  }
}
