internal import Crypto
package import FoundationEssentials
internal import Glibc

/// What lets one machine into a cluster: where to ask, whom to trust there, and a secret that is
/// good for one use within an hour.
package struct JoinToken: Hashable, Sendable {
  /// `host:port` of the node that made it.
  package let place: String
  /// Of the cluster's authority.
  package let fingerprint: [UInt8]
  package let secret: [UInt8]

  private static let fingerprintBytes = 32
  private static let secretBytes = 16

  init(place: String, fingerprint: [UInt8]) {
    var chance = SystemRandomNumberGenerator()
    self.place = place
    self.fingerprint = fingerprint
    secret = (0..<Self.secretBytes).map { _ in .random(in: .min ... .max, using: &chance) }
  }

  /// Reads what `text` wrote; nil for anything else.
  package init?(_ text: String) {
    let parts = text.split(separator: "/", omittingEmptySubsequences: false)
    guard parts.count == 2, !parts[0].isEmpty, let bytes = Self.bytes(parts[1]),
      bytes.count == Self.fingerprintBytes + Self.secretBytes
    else { return nil }
    place = String(parts[0])
    fingerprint = Array(bytes.prefix(Self.fingerprintBytes))
    secret = Array(bytes.suffix(Self.secretBytes))
  }

  /// One word for a command line.
  package var text: String { "\(place)/\(Self.text(fingerprint + secret))" }

  package var secretText: String { Self.text(secret) }

  /// Nil when it is none.
  package static func secret(_ text: String) -> [UInt8]? {
    bytes(text[...]).flatMap { $0.count == secretBytes ? $0 : nil }
  }

  // As in URLs (RFC 4648, section 5), without padding.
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

  /// The authority's certificate in PEM, if it is among those that a node has shown (in DER).
  package func authority(among shown: [[UInt8]]) -> String? {
    shown.first { Array(SHA256.hash(data: $0)) == fingerprint }.flatMap {
      let text = Data($0).base64EncodedString(options: .lineLength64Characters)
      return "-----BEGIN CERTIFICATE-----\n\(text)\n-----END CERTIFICATE-----\n"
    }
  }
}

/// Tokens are files that are named after the hash of their secret. To remove such a file is to use
/// the token, and the kernel lets one of many succeed.
extension CertificateFolder {
  private var tokens: String { path + "/tokens" }

  /// Makes one for the node of that number.
  /// - Parameter place: `host:port` where this node answers clients.
  package func makeToken(
    for node: UInt64, at place: String, _ now: Date
  ) throws(CertificateFault) -> JoinToken {
    guard let authority = try authority() else {
      throw CertificateFault(
        "\(path) does not contain the CA's key: run this command on another member")
    }
    try SecretFile.makeDirectory(tokens)
    for (name, token) in try outstanding() where token.end < now { unlink("\(tokens)/\(name)") }
    let token = JoinToken(place: place, fingerprint: try authority.fingerprint)
    let end = Int64((now + Limits.tokenLife).timeIntervalSince1970)
    try SecretFile.write(
      "\(node) \(end)\n", to: "\(tokens)/\(Self.name(token.secret))", isSecret: true)
    return token
  }

  func revokeTokens() throws(CertificateFault) {
    for (name, _) in try outstanding() { unlink("\(tokens)/\(name)") }
  }

  /// Numbers of nodes that may still come.
  package func expected(at now: Date) throws(CertificateFault) -> [UInt64] {
    try outstanding().filter { $0.token.end >= now }.map(\.token.node)
  }

  /// Uses a token up.
  /// - Returns: the number of the node that it was made for; nil when it is no good any more.
  package func redeem(_ secret: [UInt8], at now: Date) throws(CertificateFault) -> UInt64? {
    let file = "\(tokens)/\(Self.name(secret))"
    guard let token = try Self.token(in: file), unlink(file) == 0, token.end >= now else {
      return nil
    }
    return token.node
  }

  private static func name(_ secret: [UInt8]) -> String {
    SHA256.hash(data: secret).map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
  }

  private static func token(in file: String) throws(CertificateFault) -> (node: UInt64, end: Date)?
  {
    let words = try SecretFile.read(file, isSecret: true)?.split(whereSeparator: \.isWhitespace)
    guard let words, words.count == 2, let node = UInt64(words[0]), let end = Int64(words[1]) else {
      return nil
    }
    return (node, Date(timeIntervalSince1970: TimeInterval(end)))
  }

  private func outstanding() throws(CertificateFault) -> [(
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
