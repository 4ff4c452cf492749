internal import BinaryCodec
internal import ClientProtocol

/// The keys of a web session.
struct WebSession: Sendable {
  /// One that exists.
  struct Found: Sendable {
    let session: WebSession
    let item: KeyValue
    let lease: LeaseID
  }

  /// 128 bits as hexadecimal digits.
  static let idLength = 32

  let id: Bytes
  /// Empty: nobody has logged in.
  let user: Bytes

  init(id: Bytes, user: Bytes = []) { (self.id, self.user) = (id, user) }

  /// One that a client names.
  init(_ id: Bytes) throws(ClientError) {
    guard id.count == Self.idLength, id.allSatisfy({ $0.hexDigit != nil }) else {
      throw .noSuchSession
    }
    self.init(id: id)
  }

  /// From the system's generator, which nobody can predict.
  static func newID() -> Bytes {
    var generator = SystemRandomNumberGenerator()
    var digits: Bytes = []
    for _ in 0..<2 {
      let number = String(generator.next(), radix: 16)
      digits += String(repeating: "0", count: idLength / 2 - number.utf8.count).utf8
      digits += number.utf8
    }
    return digits
  }

  var key: Bytes { Array("websessions/".utf8)[...] + id }
  private var userKey: Bytes { key + "/user".utf8 }
  private var placeAtUser: Bytes { Self.sessions(of: user).start + id }
  var keys: [Bytes] { user.isEmpty ? [key, userKey] : [key, userKey, placeAtUser] }

  /// Where the ids of a user's sessions stand. A slash in the name must not lead to another user.
  static func sessions(of user: Bytes) -> KeyRange {
    var name: Bytes = []
    for byte in user {
      switch byte {
      case UInt8(ascii: "/"): name += "%2F".utf8
      case UInt8(ascii: "%"): name += "%25".utf8
      default: name.append(byte)
      }
    }
    return .prefix(Array("websessions-of/".utf8)[...] + name + "/".utf8)
  }

  /// Writes all keys.
  /// - Parameter once: the request may come again, and then begins no second session: the lease is
  ///   the first one's, and a key of its own says which session it has.
  func creation(_ value: Bytes, _ lease: LeaseID, once: Bool) -> Command.Operation {
    var puts = [(key, value), (userKey, user)]
    if !user.isEmpty { puts.append((placeAtUser, [])) }
    let mark = Array("websessions-by-lease/\(lease.number)".utf8)[...]
    if once { puts.append((mark, id)) }
    return .transaction(
      Transaction(
        compare: once
          ? [Comparison(range: .key(mark), relation: .equal, target: .version(0))] : [],
        success: puts.map { .put(Put(key: $0.0, value: $0.1, lease: lease)) },
        failure: [.range(RangeQuery(range: .key(mark)))]))
  }

  /// Reads the session, and goes on with it; 404 when it has ended.
  func look(
    then next: @escaping (Found) throws(ClientError) -> SteppedAnswer.Step
  ) -> SteppedAnswer.Step {
    .ask(.examine(.keys([key, userKey]), .linearizable)) { reply throws(ClientError) in
      guard case .found(.keys(let found)) = reply else { throw .unexpectedReply }
      guard let item = found.items.first, item.key == key, let lease = item.lease else {
        throw .noSuchSession
      }
      let user = found.items.dropFirst().first?.value ?? []
      return try next(Found(session: WebSession(id: id, user: user), item: item, lease: lease))
    }
  }
}

extension ClientError {
  static let noSuchSession = ClientError(
    .notFound, "there is no such session, or it has ended: begin a new one", outcome: .notApplied,
    retryable: false)
}
