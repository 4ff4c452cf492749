internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import JSONText

/// The parsed body of a request for a lease, or for a lock, election or web session that is backed
/// by one.
struct LeaseRequestBody {
  enum Field: String { case ttl, ttlMilliseconds = "ttl_ms", wait, slots, value, user }

  private(set) var timeToLive: UInt64 = 0
  /// How long to wait for the lock, in milliseconds.
  private(set) var wait: UInt64 = 0
  private(set) var slots = 1
  private(set) var value: Bytes = []
  private(set) var user: Bytes = []

  /// - Parameters:
  ///   - fields: The JSON fields that the route accepts.
  ///   - defaultTTL: The TTL to use if the body has none. If nil, there is no default.
  init(
    of request: Request, allowing fields: [Field], timeToLive defaultTTL: UInt64? = nil,
    _ limits: Limits
  ) throws(ClientError) {
    let body = request.body
    let fields = fields.contains(.ttl) ? fields + [.ttlMilliseconds] : fields
    var seen: [Field] = []
    var (ttlText, ttlMilliseconds, waitText): (Bytes?, UInt64?, Bytes?) = (nil, nil, nil)
    do throws(JSONError) {
      var scanner = JSONScanner(body.isEmpty && defaultTTL != nil ? Array("{}".utf8)[...] : body)
      try scanner.beginObject()
      while let name = try scanner.nextMember() {
        let isBase64 = name == "value_b64"
        guard let field = Field(rawValue: isBase64 ? "value" : name), fields.contains(field),
          !seen.contains(field)
        else {
          let names = fields.map(\.rawValue).joined(separator: ", ")
          throw .expected("one of \(names), each once,", at: scanner.offset)
        }
        seen.append(field)
        switch field {
        case .ttl: ttlText = try Self.readDuration(&scanner)
        case .ttlMilliseconds: ttlMilliseconds = try scanner.readUInt64()
        case .wait: waitText = try Self.readDuration(&scanner)
        case .slots: slots = try scanner.readInt()
        case .value: value = try isBase64 ? scanner.readBase64() : scanner.readBytes()
        case .user: user = try scanner.readBytes()
        }
      }
      try scanner.finish()
    } catch {
      let example =
        fields == [.value] || seen.last == .value ? #"{"value":"…"}"# : #"{"ttl":"10s"}"#
      throw .badRequest("invalid body: \(error); example: \(example)")
    }
    if value.count > limits.valueBytes { throw .exceeds("value_bytes", limits.valueBytes) }
    if user.count > Limits.nameBytes { throw .exceeds("the length of a name", Limits.nameBytes) }
    if fields == [.value], seen.isEmpty {
      throw .badRequest(#"the body must hold the new value: {"value":"…"}"#)
    }
    guard fields.contains(.ttl) else { return }
    guard let given = try request.timeToLive(ttlText, milliseconds: ttlMilliseconds) ?? defaultTTL
    else { throw .badRequest(#"the body needs a ttl of at least 1s, such as {"ttl":"10s"}"#) }
    timeToLive = given
    if let waitText { wait = min(try request.duration("wait", waitText), Limits.waitMilliseconds) }
    try validate()
  }

  private func validate() throws(ClientError) {
    guard (1...Limits.slots).contains(slots) else {
      throw .badRequest("slots must be between 1 and \(Limits.slots)")
    }
    // A semaphore stores its maximum number of holders as `slots=N` in the value of each holder's
    // key. The client therefore cannot supply a value for a semaphore. Nor may any client value
    // start with `slots=`, because it would be mistaken for that setting.
    guard slots == 1 || value.isEmpty, !value.starts(with: "slots=".utf8) else {
      throw .badRequest(
        "value cannot be set when slots is greater than 1, and must not begin with slots=")
    }
  }

  /// Returns the text of a string or a number.
  private static func readDuration(_ scanner: inout JSONScanner) throws(JSONError) -> Bytes {
    try scanner.peek() == .string ? try scanner.readBytes() : try scanner.skipValue()
  }

  /// Parses a body like `{"leases":[4711,4712]}`.
  static func parseLeaseIDs(_ body: Bytes) throws(ClientError) -> [LeaseID] {
    var wrongCount: JSONError { .expected("1 to \(Limits.leasesPerRenewal) leases", at: 0) }
    do throws(JSONError) {
      var scanner = JSONScanner(body)
      var leases: [LeaseID] = []
      try scanner.beginObject()
      while let name = try scanner.nextMember() {
        guard name == "leases" else { throw .expected("only the field 'leases'", at: 0) }
        try scanner.beginArray()
        while try scanner.nextElement() {
          guard leases.count < Limits.leasesPerRenewal else { throw wrongCount }
          leases.append(LeaseID(try scanner.readUInt64()))
        }
      }
      try scanner.finish()
      guard !leases.isEmpty else { throw wrongCount }
      return leases
    } catch {
      throw .badRequest(#"the body is not {"leases":[N,…]}: \#(error)"#)
    }
  }
}
