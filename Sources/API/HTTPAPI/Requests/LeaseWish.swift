internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import JSONText

/// What the body of a request says of the lease that it asks for, or of what hangs on one: a lock,
/// an office, a session.
struct LeaseWish {
  enum Member: String { case ttl, wait, slots, value, user }

  private(set) var timeToLive: UInt64 = 0
  /// For how long the client waits for its turn.
  private(set) var wait: UInt64 = 0
  private(set) var slots = 1
  private(set) var value: Bytes = []
  private(set) var user: Bytes = []

  /// - Parameters:
  ///   - members: those that the route takes.
  ///   - timeToLive: where the body may leave it out.
  init(
    _ body: Bytes, taking members: [Member], timeToLive usual: UInt64? = nil, _ limits: Limits
  ) throws(ClientError) {
    var found: [Member] = []
    do throws(JSONFault) {
      var scanner = JSONScanner(body.isEmpty && usual != nil ? Array("{}".utf8)[...] : body)
      try scanner.beginObject()
      while let name = try scanner.nextMember() {
        let isBase64 = name == "value_b64"
        guard let member = Member(rawValue: isBase64 ? "value" : name), members.contains(member),
          !found.contains(member)
        else {
          let names = members.map(\.rawValue).joined(separator: ", ")
          throw .expected("one of \(names), each once,", at: scanner.offset)
        }
        found.append(member)
        switch member {
        case .ttl: timeToLive = try Self.span(&scanner)
        case .wait: wait = min(try Self.span(&scanner), Limits.waitMilliseconds)
        case .slots: slots = try scanner.readInt()
        case .value: value = try isBase64 ? scanner.readBase64() : scanner.readBytes()
        case .user: user = try scanner.readBytes()
        }
      }
      try scanner.finish()
    } catch {
      let example =
        members == [.value] || found.last == .value ? #"{"value":"…"}"# : #"{"ttl":"10s"}"#
      throw .badRequest("invalid body: \(error); example: \(example)")
    }
    if value.count > limits.valueBytes { throw .exceeds("value_bytes", limits.valueBytes) }
    if user.count > Limits.nameBytes { throw .exceeds("the length of a name", Limits.nameBytes) }
    if members == [.value], found.isEmpty {
      throw .badRequest(#"the body must hold the new value: {"value":"…"}"#)
    }
    if let usual, !found.contains(.ttl) { timeToLive = usual }
    if members.contains(.ttl) { try check() }
  }

  private func check() throws(ClientError) {
    guard timeToLive >= Limits.leaseMilliseconds else {
      throw .badRequest(#"the body needs a ttl of at least 1s, such as {"ttl":"10s"}"#)
    }
    guard (1...Limits.slots).contains(slots) else {
      throw .badRequest("slots must be between 1 and \(Limits.slots)")
    }
    // The value of a place says how many slots there are.
    guard slots == 1 || value.isEmpty, !value.starts(with: "slots=".utf8) else {
      throw .badRequest(
        "value cannot be set when slots is greater than 1, and must not begin with slots=")
    }
  }

  /// A text such as `10s`, or a number of milliseconds.
  private static func span(_ scanner: inout JSONScanner) throws(JSONFault) -> UInt64 {
    guard try scanner.peek() == .string else { return try scanner.readUInt64() }
    let start = scanner.offset
    guard let span = Duration.milliseconds(try scanner.readBytes()) else {
      throw .expected("a time such as \"10s\"", at: start)
    }
    return span
  }

  /// The leases of `{"leases":[4711,4712]}`.
  static func list(_ body: Bytes) throws(ClientError) -> [LeaseID] {
    do throws(JSONFault) {
      var scanner = JSONScanner(body)
      var leases: [LeaseID] = []
      try scanner.beginObject()
      while let name = try scanner.nextMember() {
        guard name == "leases" else { throw .expected("only the field 'leases'", at: 0) }
        try scanner.beginArray()
        while try scanner.nextElement() { leases.append(LeaseID(try scanner.readUInt64())) }
      }
      try scanner.finish()
      guard (1...Limits.leasesAtOnce).contains(leases.count) else {
        throw .expected("1 to \(Limits.leasesAtOnce) leases", at: 0)
      }
      return leases
    } catch {
      throw .badRequest(#"the body is not {"leases":[N,…]}: \#(error)"#)
    }
  }
}
