internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import RaftTypes

/// The header fields that somebody heeds, read in one pass.
///
/// What is wrong with the framing ends the connection and is thrown at once. What is wrong with the
/// request alone is kept until its head is whole, for `check`: its body must still be passed over.
struct RequestFields {
  private(set) var contentLength: Int?
  private(set) var isChunked = false
  private(set) var asksClose = false
  private(set) var asksKeepAlive = false
  private(set) var expectsContinue = false
  /// There is an Expect, understood or not: the body may not come.
  private(set) var hasExpectation = false
  private(set) var condition: Condition?
  /// `If-None-Match` named something that no key's tag is.
  private(set) var hasForeignTag = false
  private(set) var accepts = Acceptance()
  private(set) var minIndex: LogIndex?
  private(set) var reservations: Reservations?
  private(set) var host: Authority?
  /// The web page that a browser asks for.
  private(set) var origin: Authority?
  /// What the client shows to say who he is.
  private(set) var credential: Credential?
  private var verdict = Verdict.fine

  /// Boxed: hardly a request is refused, and every copy of the fields would carry the room.
  private enum Verdict {
    case fine
    indirect case refused(Refusal)
  }

  /// Reads `field-name ":" OWS field-value OWS` (RFC 9112, section 5).
  mutating func read(_ line: Span<UInt8>) throws(FramingFault) {
    var colon = 0
    while colon < line.count, line[colon].isTokenByte { colon += 1 }
    guard colon > 0, colon < line.count, line[colon] == UInt8(ascii: ":") else {
      throw .malformed("a header must begin with its name and a colon")
    }
    let value = line.extracting(line.trimmed((colon + 1)..<line.count))
    for i in value.indices where !value[i].isFieldByte {
      throw .malformed("a header contains a control character")
    }
    try heed(line.extracting(0..<colon), value)
  }

  /// Refuses what was asked for and cannot be, once the head is whole.
  mutating func check(_ version: RequestHead.Version) throws(Refusal) {
    if case .refused(let refusal) = verdict { throw refusal }
    switch version {
    case .old: expectsContinue = false
    case .current:
      // RFC 9112, section 3.2: a request of 1.1 without exactly one Host is answered 400.
      if host == nil {
        throw Refusal(.badRequest("an HTTP/1.1 request requires exactly one Host header"))
      }
    }
  }

  private mutating func heed(_ name: Span<UInt8>, _ value: Span<UInt8>) throws(FramingFault) {
    switch name.count {
    case 4 where name.isField("host"):
      if host != nil { refuse("the Host header is given twice") }
      host = Authority(value)
    case 6 where name.isField("accept"): accepts.read(value)
    case 6 where name.isField("expect"):
      // An empty list expects nothing.
      guard !value.isEmpty else { return }
      hasExpectation = true
      expectsContinue = value.isField("100-continue")
      if !expectsContinue { refuse("Expect may only be 100-continue", status: 417) }
    case 6 where name.isField("origin"):
      if origin != nil { refuse("the Origin header is given twice") }
      origin = Authority(origin: value)
    case 7 where name.isField("if-lock"): readLock(value)
    case 8 where name.isField("if-match"):
      if value.isExactly("*") {
        restrict(.exists)
      } else if let revision = value.revision {
        restrict(.isAt(revision))
      } else {
        refuse("If-Match must be a revision or *")
      }
    case 10 where name.isField("connection"): readConnection(value)
    case 11 where name.isField("x-min-index"):
      guard let index = value.decimal else {
        return refuse("X-Min-Index is not a whole number, or is negative or too large")
      }
      minIndex = max(minIndex ?? .zero, LogIndex(index))
    case 12 where name.isField("content-type"):
      guard value.count > 10, value.extracting(0..<10).isField("multipart/") else { return }
      refuse("multipart bodies are not supported: send the raw value", status: 415)
    case 13 where name.isField("if-none-match"): readTags(value)
    case 13 where name.isField("authorization"): credential = Credential(value)
    case 14 where name.isField("content-length"):
      guard let number = value.decimal, let length = Int(exactly: number) else {
        throw .malformed("Content-Length is not a whole number, or is negative or too large")
      }
      guard contentLength == nil else { throw .malformed("Content-Length is given twice") }
      contentLength = length
    case 13 where name.isField("last-event-id"):
      // Another's, perhaps: a browser keeps it when its page turns to another address.
      guard let revision = value.decimal, revision < 1 << 63 else { return }
      reserve { $0.lastEvent = Revision(revision) }
    case 15 where name.isField("idempotency-key"):
      guard (1...Limits.nameBytes).contains(value.count) else {
        return refuse("Idempotency-Key must have 1 to \(Limits.nameBytes) bytes")
      }
      let bytes = value.array[...]
      reserve { $0.name = bytes }
    case 16 where name.isField("content-encoding"):
      guard !value.isEmpty, !value.isField("identity") else { return }
      refuse("compressed bodies are not supported: send it without Content-Encoding", status: 415)
    case 17 where name.isField("transfer-encoding"):
      guard !isChunked, value.isField("chunked") else { throw .coding }
      isChunked = true
    default: return
    }
  }

  private mutating func readLock(_ value: Span<UInt8>) {
    let text = value.array[...]
    guard let at = text.lastIndex(of: UInt8(ascii: "@")), at > 0, at <= Limits.nameBytes,
      let token = Decimal.read(text[(at + 1)...]),
      let name = try? PercentEncoding.decode(text[..<at])
    else { return refuse("If-Lock must be name@token, with the name percent-encoded as in a path") }
    reserve { $0.lock = LockGuard(name: name, token: Revision(token)) }
  }

  private mutating func reserve(_ change: (Reservations) -> Void) {
    let reservations = reservations ?? Reservations()
    change(reservations)
    self.reservations = reservations
  }

  private mutating func readConnection(_ value: Span<UInt8>) {
    var (close, keep) = (asksClose, asksKeepAlive)
    value.forEachMember { option in
      if option.isField("close") { close = true }
      if option.isField("keep-alive") { keep = true }
    }
    (asksClose, asksKeepAlive) = (close, keep)
  }

  /// Reads `If-None-Match`, which may come in several fields.
  private mutating func readTags(_ value: Span<UInt8>) {
    guard !value.isExactly("*") else { return restrict(.absent) }
    var (known, isForeign) = ([Revision](), hasForeignTag)
    if case .isNotAt(let before)? = condition { (known, condition) = (before, nil) }
    value.forEachMember { tag in
      if let revision = tag.revision { known.append(revision) } else { isForeign = true }
    }
    hasForeignTag = isForeign
    restrict(.isNotAt(known))
  }

  private mutating func restrict(_ condition: Condition) {
    if self.condition != nil { refuse("specify only one If-Match or If-None-Match header") }
    self.condition = condition
  }

  private mutating func refuse(_ message: String, status: Int? = nil) {
    refuse(.badRequest(message), status: status)
  }

  /// The first fault is the one that is told.
  private mutating func refuse(_ error: ClientError, status: Int?) {
    if case .fine = verdict { verdict = .refused(Refusal(error, status: status)) }
  }
}
