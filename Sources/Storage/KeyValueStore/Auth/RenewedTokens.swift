internal import BinaryCodec
internal import ClientProtocol
internal import Determinism

/// The later expiries of the tokens that are in use. A token cannot carry its own, because its
/// client never fetches it again (decision 101).
struct RenewedTokens: Sendable {
  private typealias Token = (id: UInt64, expiry: UInt64)

  private var tokens = ChunkedMap<String, [Token]>()
  /// Sum of the hashes of the users' lists. Zero while the table is empty, as below level 7.
  private(set) var hash: UInt64 = 0

  var userCount: Int { tokens.count }

  func count(of user: String) -> Int { tokens[user]?.count ?? 0 }

  func expiry(of token: UInt64, user: String) -> UInt64? {
    tokens[user]?.first { $0.id == token }?.expiry
  }

  /// Also drops the user's expired tokens. A token counts as expired only if the log's clock and
  /// the renewing node's agree, so that one wrong clock ends no client.
  mutating func renew(_ renewal: TokenRenewal, user: String, logTime: UInt64) {
    let expiry = max(renewal.expiry, expiry(of: renewal.token, user: user) ?? 0)
    let now = min(logTime, renewal.usedAt)
    let others = (tokens[user] ?? []).filter { $0.id != renewal.token && $0.expiry > now }
    // The list is in the order of use, so the limit drops the token that has been idle longest.
    set(Array(others.suffix(Limits.renewedTokens - 1)) + [(renewal.token, expiry)], for: user)
  }

  mutating func remove(_ user: String) { set(nil, for: user) }

  private mutating func set(_ list: [Token]?, for user: String) {
    func hashed(_ list: [Token]?) -> UInt64 {
      list.map { list in StateHash.of(seed: 31) { Self.write(user, list, to: &$0) } } ?? 0
    }
    hash &+= hashed(list) &- hashed(tokens[user])
    tokens[user] = list
  }

  private static func write(_ user: String, _ list: [Token], to writer: inout ByteWriter) {
    writer.write(text: user)
    writer.write(UInt32(list.count))
    for token in list {
      writer.write(token.id)
      writer.write(token.expiry)
    }
  }

  func forEachItem(tag: UInt8, _ body: ((inout ByteWriter) -> Void) -> Void) {
    tokens.visitAll { user, list in
      body {
        $0.write(tag)
        Self.write(user, list, to: &$0)
      }
    }
  }

  mutating func restoreItem(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let user = try reader.readText(limit: Limits.authNameBytes)
    guard tokens[user] == nil, tokens.count < Limits.users else {
      throw .inconsistent("renewed tokens of a duplicate user, or of too many users")
    }
    var list: [Token] = []
    for _ in 0..<(try reader.readCount(limit: Limits.renewedTokens)) {
      list.append((try reader.readUInt64(), try reader.readUInt64()))
    }
    set(list, for: user)
  }
}
