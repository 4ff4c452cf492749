internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import RaftTypes

/// The request headers that the server uses, parsed in one pass.
///
/// Framing errors close the connection and are thrown immediately. Errors that affect only this
/// request are deferred to `validate`, after the head is complete, because the body must still be
/// skipped.
struct RequestHeaders {
  private(set) var contentLength: Int?
  private(set) var isChunked = false
  private(set) var wantsClose = false
  private(set) var wantsKeepAlive = false
  private(set) var expectsContinue = false
  /// Whether the client may be sent a redirect. False for curl: without `--location`, even `curl
  /// --fail` reports a redirect as success, so a script would go on as if it held its lock.
  private(set) var isSafeToRedirect = true
  private(set) var browser: BrowserHints = []
  /// Whether there is an Expect header, supported or not. If so, the client may never send the
  /// body.
  private(set) var hasExpectation = false
  private(set) var condition: KeyPrecondition?
  /// Whether `If-None-Match` contained an entity tag that is not a revision.
  private(set) var hasUnrecognizedTag = false
  private(set) var accepts = AcceptHeader()
  private(set) var minIndex: LogIndex?
  private(set) var options: UncommonRequestHeaders?
  private(set) var host: URIAuthority?
  /// The origin of the web page that made the request.
  private(set) var origin: URIAuthority?
  /// The parsed `Authorization` header.
  private(set) var credential: Credential?
  private var validation = ValidationResult.valid

  /// The rejection is stored indirectly, because it is rare and would enlarge every copy of the
  /// headers.
  private enum ValidationResult {
    case valid
    indirect case rejected(HTTPRejection)
  }

  /// Reads `field-name ":" OWS field-value OWS` (RFC 9112, section 5).
  mutating func read(_ line: Span<UInt8>) throws(FramingError) {
    var colon = 0
    while colon < line.count, line[colon].isTokenByte { colon += 1 }
    guard colon > 0, colon < line.count, line[colon] == UInt8(ascii: ":") else {
      throw .malformed("a header must begin with its name and a colon")
    }
    let value = line.extracting(line.trimmed((colon + 1)..<line.count))
    for i in value.indices where !value[i].isFieldByte {
      throw .malformed("a header contains a control character")
    }
    try parseField(line.extracting(0..<colon), value)
  }

  /// Throws any deferred header error. Call this once the head is complete.
  mutating func validate(_ version: RequestHead.Version) throws(HTTPRejection) {
    if case .rejected(let rejection) = validation { throw rejection }
    switch version {
    case .http10: expectsContinue = false
    case .http11:
      // RFC 9112, section 3.2: an HTTP/1.1 request without exactly one Host header gets 400.
      if host == nil {
        throw HTTPRejection(
          .badRequest("a request requires exactly one Host header, or :authority"))
      }
    }
  }

  mutating func parseField(_ name: Span<UInt8>, _ value: Span<UInt8>) throws(FramingError) {
    switch name.count {
    case 4 where name.equalsIgnoringCase("host"):
      if host != nil { reject("the Host header is given twice") }
      host = URIAuthority(value)
    case 6 where name.equalsIgnoringCase("accept"): accepts.read(value)
    case 6 where name.equalsIgnoringCase("expect"):
      // An empty Expect header is ignored.
      guard !value.isEmpty else { return }
      hasExpectation = true
      expectsContinue = value.equalsIgnoringCase("100-continue")
      if !expectsContinue { reject("Expect may only be 100-continue", status: 417) }
    case 6 where name.equalsIgnoringCase("origin"):
      if origin != nil { reject("the Origin header is given twice") }
      origin = URIAuthority(origin: value)
      browser.insert(.browserHeader)
    case 7 where name.equalsIgnoringCase("if-lock"): readLock(value)
    case 8 where name.equalsIgnoringCase("if-match"):
      if value.isExactly("*") {
        setCondition(.exists)
      } else if let revision = value.revision {
        setCondition(.isAt(revision))
      } else {
        reject("If-Match must be a revision or *")
      }
    case 10 where name.equalsIgnoringCase("connection"): readConnection(value)
    case 10 where name.equalsIgnoringCase("user-agent"):
      isSafeToRedirect = !value.extracting(first: 5).isExactly("curl/")
      browser.read(userAgent: value)
    case 11 where name.equalsIgnoringCase("x-min-index"):
      guard let index = value.decimal else {
        return reject("X-Min-Index is not a whole number, or is negative or too large")
      }
      minIndex = max(minIndex ?? .zero, LogIndex(index))
    case 12 where name.equalsIgnoringCase("content-type"):
      guard value.count > 10, value.extracting(0..<10).equalsIgnoringCase("multipart/") else {
        return
      }
      reject("multipart bodies are not supported: send the raw value", status: 415)
    case 13 where name.equalsIgnoringCase("if-none-match"): readTags(value)
    case 13 where name.equalsIgnoringCase("authorization"): credential = Credential(value)
    case 14 where name.equalsIgnoringCase("content-length"):
      guard let number = value.decimal, let length = Int(exactly: number) else {
        throw .malformed("Content-Length is not a whole number, or is negative or too large")
      }
      guard contentLength == nil else { throw .malformed("Content-Length is given twice") }
      contentLength = length
    case 13 where name.equalsIgnoringCase("last-event-id"):
      // Ignore an invalid `Last-Event-ID`. Another server may have issued it, because browsers keep
      // the ID when the URL changes.
      guard let revision = value.decimal, revision < 1 << 63 else { return }
      updateOptions { $0.lastEventID = Revision(revision) }
    case 15 where name.equalsIgnoringCase("idempotency-key"):
      guard (1...Limits.nameBytes).contains(value.count) else {
        return reject("Idempotency-Key must have 1 to \(Limits.nameBytes) bytes")
      }
      let bytes = value.array[...]
      updateOptions { $0.idempotencyKey = bytes }
    case 16 where name.equalsIgnoringCase("content-encoding"):
      guard !value.isEmpty, !value.equalsIgnoringCase("identity") else { return }
      reject("compressed bodies are not supported: send it without Content-Encoding", status: 415)
    case 17 where name.equalsIgnoringCase("transfer-encoding"):
      guard !isChunked, value.equalsIgnoringCase("chunked") else {
        throw .unsupportedTransferCoding
      }
      isChunked = true
    case 7, 14, 15: readBrowserHint(name, value)
    default: return
    }
  }

  private mutating func readBrowserHint(_ name: Span<UInt8>, _ value: Span<UInt8>) {
    switch name.count {
    case 7 where name.equalsIgnoringCase("referer"): browser.insert(.browserHeader)
    case 14 where name.equalsIgnoringCase("sec-fetch-site"): browser.read(fetchSite: value)
    case 14 where name.equalsIgnoringCase("sec-fetch-mode"): browser.insert(.fetchMode)
    case 14 where name.equalsIgnoringCase("sec-fetch-dest"):
      if value.isExactly("document") { browser.insert(.topLevel) }
    case 15 where name.equalsIgnoringCase("accept-language"): browser.insert(.acceptLanguage)
    default: return
    }
  }

  private mutating func readLock(_ value: Span<UInt8>) {
    let text = value.array[...]
    guard let separator = text.lastIndex(of: UInt8(ascii: "@")), separator > 0,
      separator <= Limits.nameBytes,
      let token = DecimalParser.read(text[(separator + 1)...]),
      let name = try? PercentEncoding.decode(text[..<separator])
    else { return reject("If-Lock must be name@token, with the name percent-encoded as in a path") }
    updateOptions { $0.lock = LockGuard(name: name, token: Revision(token)) }
  }

  private mutating func updateOptions(_ change: (UncommonRequestHeaders) -> Void) {
    let options = options ?? UncommonRequestHeaders()
    change(options)
    self.options = options
  }

  private mutating func readConnection(_ value: Span<UInt8>) {
    var (close, keep) = (wantsClose, wantsKeepAlive)
    value.forEachMember { option in
      if option.equalsIgnoringCase("close") { close = true }
      if option.equalsIgnoringCase("keep-alive") { keep = true }
    }
    (wantsClose, wantsKeepAlive) = (close, keep)
  }

  /// Reads `If-None-Match`, which may come in several fields.
  private mutating func readTags(_ value: Span<UInt8>) {
    guard !value.isExactly("*") else { return setCondition(.absent) }
    var (known, isUnrecognized) = ([Revision](), hasUnrecognizedTag)
    if case .isNotAt(let before)? = condition { (known, condition) = (before, nil) }
    value.forEachMember { tag in
      if let revision = tag.revision { known.append(revision) } else { isUnrecognized = true }
    }
    hasUnrecognizedTag = isUnrecognized
    setCondition(.isNotAt(known))
  }

  private mutating func setCondition(_ condition: KeyPrecondition) {
    if self.condition != nil { reject("specify only one If-Match or If-None-Match header") }
    self.condition = condition
  }

  private mutating func reject(_ message: String, status: Int? = nil) {
    reject(.badRequest(message), status: status)
  }

  /// Records the error, unless an earlier one is already recorded.
  private mutating func reject(_ error: ClientError, status: Int?) {
    if case .valid = validation { validation = .rejected(HTTPRejection(error, status: status)) }
  }
}
