internal import SwiftASN1

/// Checks a chain's policy constraints (RFC 5280, 6.1), one certificate at a time from the one
/// below the root.
///
/// It never accepts a chain that BoringSSL rejects for lack of an explicit policy. It cannot know
/// which certificate is the last, so it omits the exemptions for self-issued intermediates.
struct PolicyValidator {
  private typealias Policy = ASN1ObjectIdentifier

  private static let anyPolicy: Policy = [2, 5, 29, 32, 0]
  /// The DER encoding of the identifier of the policy constraints extension.
  private static let encodedConstraints: [UInt8] = [0x06, 0x03, 0x55, 0x1D, 0x24]

  /// Certificates are parsed only once one has policy constraints, which is rare.
  private var unparsed: [[UInt8]] = []
  private var isConstrained = false
  /// The policies that the next certificate can continue.
  private var expected: Set<Policy> = [anyPolicy]
  /// The number of further certificates before each restriction applies.
  private var (untilExplicit, untilNoMapping, untilNoAnyPolicy) = (Int.max, Int.max, Int.max)

  /// Whether the chain can still be valid after this DER certificate.
  mutating func accepts(_ certificate: [UInt8]) -> Bool {
    unparsed.append(certificate)
    if certificate.firstRange(of: Self.encodedConstraints) != nil { isConstrained = true }
    guard isConstrained else { return true }
    defer { unparsed = [] }
    return unparsed.allSatisfy { (try? process(Self.extensions(of: $0))) == true }
  }

  private mutating func process(_ extensions: [ASN1ObjectIdentifier: ArraySlice<UInt8>]) throws
    -> Bool
  {
    func value(_ arc: UInt) throws -> ASN1Node? {
      try extensions[[2, 5, 29, arc]].map { try DER.parse($0) }
    }
    let (certificatePolicies, policyMappings) = (try value(32), try value(33))
    let (policyConstraints, inhibitAnyPolicy) = (try value(36), try value(54))

    var listed = Set(
      try (certificatePolicies?.children ?? []).compactMap(\.children.first).map {
        try Policy(derEncoded: $0)
      })
    if untilNoAnyPolicy == 0 { listed.remove(Self.anyPolicy) }
    var valid = listed.contains(Self.anyPolicy) ? expected : expected.intersection(listed)
    if expected.contains(Self.anyPolicy) { valid.formUnion(listed) }

    let mappings = try (policyMappings?.children ?? []).map { pair in
      try DER.sequence(pair, identifier: .sequence) {
        (issuer: try Policy(derEncoded: &$0), subject: try Policy(derEncoded: &$0))
      }
    }
    expected = valid.subtracting(mappings.map(\.issuer))
    for (issuer, subject) in mappings where untilNoMapping > 0 {
      if valid.contains(issuer) || valid.contains(Self.anyPolicy) { expected.insert(subject) }
    }

    func advance(_ count: Int, limit: ASN1Node?) throws -> Int {
      let skipped = try limit.map { try Int(derEncoded: $0, withIdentifier: $0.identifier) }
      return max(0, min(count - 1, skipped ?? .max))
    }
    func constraint(_ tag: UInt) -> ASN1Node? {
      policyConstraints?.children.first { $0.identifier.tagNumber == tag }
    }
    untilExplicit = try advance(untilExplicit, limit: constraint(0))
    untilNoMapping = try advance(untilNoMapping, limit: constraint(1))
    untilNoAnyPolicy = try advance(untilNoAnyPolicy, limit: inhibitAnyPolicy)
    return untilExplicit > 0 || !valid.isEmpty
  }

  private static func extensions(of der: [UInt8]) throws
    -> [ASN1ObjectIdentifier: ArraySlice<UInt8>]
  {
    let fields = ASN1Node.fieldsFromSubject(ofCertificate: der)
    guard !fields.isEmpty else { throw ASN1Error.invalidASN1Object(reason: "not a certificate") }
    let tag = ASN1Identifier(tagWithNumber: 3, tagClass: .contextSpecific)
    var values: [ASN1ObjectIdentifier: ArraySlice<UInt8>] = [:]
    for entry in fields.first(where: { $0.identifier == tag })?.children.first?.children ?? [] {
      guard let id = entry.children.first, let value = entry.children.last else { continue }
      values[try ASN1ObjectIdentifier(derEncoded: id)] = try ASN1OctetString(derEncoded: value)
        .bytes
    }
    return values
  }
}

extension ASN1Node {
  fileprivate var children: [ASN1Node] {
    if case .constructed(let nodes) = content { Array(nodes) } else { [] }
  }
}
