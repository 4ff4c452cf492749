internal import SwiftASN1
internal import X509

/// Whom a certificate names.
package enum CertificateHolder: Hashable, Sendable {
  /// A member. `since` is the index of the membership that stood when it was let in: an unknown
  /// node with an older one was a member and was removed.
  case node(UInt64, since: UInt64)
  /// Somebody who uses the cluster.
  case user(String)

  private static let nodes = "quoin node"
  private static let users = "quoin user"

  /// `2.5.4.5` of X.520: the subject's own serial number, not the certificate's.
  private static let serialNumber: ASN1ObjectIdentifier = [2, 5, 4, 5]

  var subject: DistinguishedName {
    get throws {
      switch self {
      case .node(let number, let since):
        DistinguishedName([
          .init(.init(type: .RDNAttributeType.organizationName, utf8String: Self.nodes)),
          .init(.init(type: .RDNAttributeType.commonName, utf8String: "node-\(number)")),
          .init(try .init(type: Self.serialNumber, printableString: "\(since)")),
        ])
      case .user(let name):
        DistinguishedName([
          .init(.init(type: .RDNAttributeType.organizationName, utf8String: Self.users)),
          .init(.init(type: .RDNAttributeType.commonName, utf8String: name)),
        ])
      }
    }
  }

  /// Reads only the subject, because `Certificate` rejects signature algorithms that BoringSSL has
  /// verified, such as RSA-PSS.
  init?(der: [UInt8]) {
    guard case .constructed(let parts)? = try? DER.parse(der).content,
      case .constructed(let fields)? = Array(parts).first?.content
    else { return nil }
    // After the optional version: serial number, algorithm, issuer, validity (RFC 5280, 4.1).
    let subject = Array(fields.drop { $0.identifier.tagClass == .contextSpecific }.dropFirst(4))
    guard let node = subject.first, let name = try? DistinguishedName(derEncoded: node) else {
      return nil
    }
    self.init(name)
  }

  /// Whom a certificate names, whoever signed it; nil when it names nobody.
  ///
  /// Organisations other than the cluster's own sign for users only, so a certificate says that it
  /// is a node's in a way that nobody writes by chance.
  init?(_ subject: DistinguishedName) {
    let attributes = subject.flatMap { $0 }
    let text = { (type: ASN1ObjectIdentifier) in
      attributes.first { $0.type == type }.flatMap { String($0.value) }
    }
    guard let name = text(.RDNAttributeType.commonName), !name.isEmpty else { return nil }
    guard text(.RDNAttributeType.organizationName) == Self.nodes else {
      self = .user(name)
      return
    }
    guard name.hasPrefix("node-"), let number = UInt64(name.dropFirst(5)),
      let since = text(Self.serialNumber).flatMap({ UInt64($0) })
    else { return nil }
    self = .node(number, since: since)
  }
}
