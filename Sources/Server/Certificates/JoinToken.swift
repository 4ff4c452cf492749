internal import Crypto
package import FoundationEssentials
internal import Glibc

/// Lets one host join a cluster: a member's endpoint, the CA fingerprint, and a single-use secret
/// valid for an hour.
package struct JoinToken: Hashable, Sendable {
  /// The `host:port` of the node that issued the token.
  package let endpoint: String
  /// The SHA-256 fingerprint of the cluster's CA.
  package let fingerprint: [UInt8]
  package let secret: [UInt8]

  private static let fingerprintBytes = 32
  private static let secretBytes = 16

  init(endpoint: String, fingerprint: [UInt8]) {
    var random = SystemRandomNumberGenerator()
    self.endpoint = endpoint
    self.fingerprint = fingerprint
    secret = (0..<Self.secretBytes).map { _ in .random(in: .min ... .max, using: &random) }
  }

  /// Parses the `text` form. Returns nil if it is malformed. Whitespace is ignored, because
  /// tokens are pasted from terminals and files.
  package init?(_ text: String) {
    let compact = String(text.unicodeScalars.filter { !$0.properties.isWhitespace })
    let parts = compact.split(separator: "/", omittingEmptySubsequences: false)
    guard parts.count == 2, !parts[0].isEmpty, let bytes = Self.bytes(parts[1]),
      bytes.count == Self.fingerprintBytes + Self.secretBytes
    else { return nil }
    endpoint = String(parts[0])
    fingerprint = Array(bytes.prefix(Self.fingerprintBytes))
    secret = Array(bytes.suffix(Self.secretBytes))
  }

  /// The token as a single command-line argument.
  package var text: String { "\(endpoint)/\(Self.text(fingerprint + secret))" }

  package var secretText: String { Self.text(secret) }

  /// Decodes a secret. Returns nil if it is malformed.
  package static func secret(_ text: String) -> [UInt8]? {
    bytes(text[...]).flatMap { $0.count == secretBytes ? $0 : nil }
  }

  // Base64url (RFC 4648, section 5), without padding.
  private static func text(_ bytes: [UInt8]) -> String {
    String(
      Data(bytes).base64EncodedString().compactMap { character in
        switch character {
        case "+": "-"
        case "/": "_"
        case "=": nil
        case _: character
        }
      })
  }

  private static func bytes(_ text: Substring) -> [UInt8]? {
    let plain = String(text.map { $0 == "-" ? "+" : $0 == "_" ? "/" : $0 })
    let padding = String(repeating: "=", count: (4 - plain.count % 4) % 4)
    return Data(base64Encoded: plain + padding).map { Array($0) }
  }

  /// Finds the CA among the DER certificates that a node presented, and returns it in PEM.
  package func ca(among presented: [[UInt8]]) -> String? {
    presented.first { Array(SHA256.hash(data: $0)) == fingerprint }.flatMap {
      let text = Data($0).base64EncodedString(options: .lineLength64Characters)
      return "-----BEGIN CERTIFICATE-----\n\(text)\n-----END CERTIFICATE-----\n"
    }
  }
}

/// Each token is a file named after the hash of its secret. Redeeming it unlinks the file, so only
/// one of several concurrent attempts succeeds.
extension CertificateDirectory {
  private var tokens: String { path + "/tokens" }

  /// Creates a join token for a node ID.
  /// - Parameter endpoint: this node's client `host:port`.
  package func makeToken(
    for node: UInt64, at endpoint: String, _ now: Date
  ) throws(CertificateManagementError) -> JoinToken {
    guard let ca = try ca() else {
      throw CertificateManagementError(
        "\(path) does not contain the CA's key: run this command on another member")
    }
    try SecretFile.makeDirectory(tokens)
    for (name, token) in try outstanding() where token.end < now { unlink("\(tokens)/\(name)") }
    let token = JoinToken(endpoint: endpoint, fingerprint: try ca.fingerprint)
    let expiry = Int64((now + Limits.tokenValidity).timeIntervalSince1970)
    try SecretFile.write(
      "\(node) \(expiry)\n", to: "\(tokens)/\(Self.name(token.secret))", isSecret: true)
    return token
  }

  func revokeTokens() throws(CertificateManagementError) {
    for (name, _) in try outstanding() { try SecretFile.remove("\(tokens)/\(name)") }
  }

  /// The IDs of nodes with an unused, unexpired token.
  package func pendingNodeIDs(at now: Date) throws(CertificateManagementError) -> [UInt64] {
    try outstanding().filter { $0.token.end >= now }.map(\.token.node)
  }

  /// Consumes a token.
  /// - Returns: its node ID, or nil if it is unknown, used or expired.
  package func redeem(_ secret: [UInt8], at now: Date) throws(CertificateManagementError) -> UInt64?
  {
    let file = "\(tokens)/\(Self.name(secret))"
    guard let token = try Self.token(in: file), try SecretFile.remove(file), token.end >= now
    else { return nil }
    return token.node
  }

  private static func name(_ secret: [UInt8]) -> String {
    SHA256.hash(data: secret).map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
  }

  private static func token(in file: String) throws(CertificateManagementError) -> (
    node: UInt64, end: Date
  )? {
    let fields = try SecretFile.read(file, isSecret: true)?.split(whereSeparator: \.isWhitespace)
    guard let fields, fields.count == 2, let node = UInt64(fields[0]), let expiry = Int64(fields[1])
    else {
      return nil
    }
    return (node, Date(timeIntervalSince1970: TimeInterval(expiry)))
  }

  private func outstanding() throws(CertificateManagementError) -> [(
    name: String, token: (node: UInt64, end: Date)
  )] {
    guard let directory = opendir(tokens) else { return [] }
    defer { closedir(directory) }
    var found: [(String, (UInt64, Date))] = []
    while let entry = readdir(directory) {
      let name = withUnsafePointer(to: &entry.pointee.d_name) { pointer in
        pointer.withMemoryRebound(to: CChar.self, capacity: 256) { String(cString: $0) }
      }
      guard name.utf8.count == 64, let token = try Self.token(in: "\(tokens)/\(name)") else {
        continue
      }
      found.append((name, token))
    }
    return found
  }
}
