package import BinaryCodec
internal import JSONText

/// A call that came as JSON. Whoever passes its answers on asks for each when the client has taken
/// the one before.
package final class DocumentCall {
  /// A part of the answer.
  package enum Piece {
    /// The only answer, with its HTTP status.
    case whole(status: Int, Bytes)
    /// A line of an answer that goes on.
    case line(Bytes)
    case end(Bytes)
  }

  private let method: Method
  private var call: OpenCall?
  private var pieces: [(piece: Piece, taken: (() -> Void)?)] = []
  private var waiting: ((Piece) -> Void)?
  private var hasAnswered = false
  private var isOver = false

  private let server: EtcdServer
  private var responsePermit: Admission.Permit?
  private var documentPermit: Admission.Permit?
  /// What came while a large message was being converted on another thread; nil if none is.
  private var deferred: [() -> Void]?

  init(_ method: Method, on server: EtcdServer) {
    self.method = method
    self.server = server
  }

  /// Whether the answer goes on for as long as the client listens.
  package var goesOn: Bool { call?.isLongLived ?? false }

  /// - Parameter body: one document, or several for a call that takes more.
  func begin(_ body: Bytes, _ open: (any CallOutput) throws(Status) -> OpenCall) {
    let call: OpenCall
    do throws(Status) { call = try open(self) } catch { return end(error) }
    if !isOver { self.call = call }
    do throws(JSONFault) {
      for document in try Self.documents(in: body) {
        var json = JSONScanner(document)
        call.receive(try method.request.message(from: &json)[...])
      }
    } catch {
      end(Status(.invalidArgument, "\(error)"))
      return call.stop()
    }
    call.inputEnded()
  }

  private static func documents(in body: Bytes) throws(JSONFault) -> [Bytes] {
    var (json, documents) = (JSONScanner(body), [Bytes]())
    let isSpace = { (byte: UInt8) in [0x20, 0x09, 0x0a, 0x0d].contains(byte) }
    while !body.dropFirst(json.offset).allSatisfy(isSpace) {
      documents.append(try json.skipValue())
    }
    return documents.isEmpty ? [Array("{}".utf8)[...]] : documents
  }

  /// Asks for the next piece: exactly one call of `take` follows, unless `stop` comes first.
  package func next(_ take: @escaping (Piece) -> Void) {
    waiting = take
    handOut()
  }

  /// Nobody takes anything any more.
  package func stop() {
    waiting = nil
    isOver = true
    call?.stop()
    (call, pieces, deferred) = (nil, [], nil)
    if let permit = responsePermit.take() { server.responses.release(permit) }
    if let permit = documentPermit.take() { server.documents.release(permit) }
  }

  private func handOut() {
    guard let take = waiting, !pieces.isEmpty else { return }
    waiting = nil
    let (piece, taken) = pieces.removeFirst()
    take(piece)
    taken?()
  }

  private func add(_ piece: Piece, taken: (() -> Void)? = nil) {
    pieces.append((piece, taken))
    handOut()
  }
}

extension DocumentCall: CallOutput {
  func send(_ message: [UInt8], taken: (() -> Void)?) {
    send(FieldWriter(encoded: message), taken: taken)
  }

  func send(_ message: FieldWriter, taken: (() -> Void)?) {
    guard !isOver else { return }
    guard deferred == nil else {
      return deferred?.append { self.send(message, taken: taken) } ?? ()
    }
    guard message.size > Limits.chunkBytes else {
      return add(Self.document(message, of: method), taken: taken)
    }
    deferred = []
    let convert = { [self, method] in
      server.node.offload {
        Self.document(message, of: method)
      } _: { [self] document in
        guard let later = deferred.take() else { return }
        add(document, taken: taken)
        for step in later { step() }
      }
    }
    // A stream waits for each message to be taken, and must not keep others waiting for ever.
    guard method.answersOnce else { return convert() }
    let permit = Admission.Permit(weight: 3 * message.size)
    documentPermit = permit
    server.documents.acquire(permit, convert)
  }

  func reserve(_ bytes: Int, _ body: @escaping () -> Void) {
    guard !isOver else { return }
    guard responsePermit == nil else { return body() }
    let permit = Admission.Permit(weight: bytes)
    responsePermit = permit
    server.responses.acquire(permit, body)
  }

  private func add(_ document: Result<Bytes, Status>, taken: (() -> Void)?) {
    switch document {
    case .failure(let status): end(status)
    case .success(let bytes):
      hasAnswered = true
      add(method.answersOnce ? .whole(status: 200, bytes) : .line(bytes), taken: taken)
    }
  }

  private static func document(_ message: FieldWriter, of method: Method) -> Result<Bytes, Status> {
    Result { () throws(Status) in
      let bytes = MessageEncoder.bytes(of: message)[...]
      var json = JSONWriter(capacity: bytes.count + bytes.count / 2 + 256)
      guard !method.answersOnce else {
        try method.answer.write(bytes, to: &json)
        return json.bytes[...]
      }
      json.beginObject()
      json.name("result")
      try method.answer.write(bytes, to: &json)
      json.endObject()
      return json.bytes[...] + "\n".utf8
    }
  }

  func abort() {
    (pieces, deferred) = ([], nil)
    end(Status(.unavailable, "the client is not reading responses fast enough"))
  }

  func end(_ status: Status) {
    guard !isOver else { return }
    guard deferred == nil else { return deferred?.append { self.end(status) } ?? () }
    isOver = true
    call = nil
    if method.answersOnce, hasAnswered { return }
    guard status != .ok else { return add(.end([])) }
    guard hasAnswered else { return add(.whole(status: status.http, status.document)) }
    var json = JSONWriter()
    json.beginObject()
    json.name("error")
    json.value(document: status.document)
    json.endObject()
    add(.end(json.bytes[...] + "\n".utf8))
  }
}

extension Status {
  /// With `error` as old clients look for it, and `message` as new ones do.
  var document: Bytes {
    var json = JSONWriter()
    json.beginObject()
    json.member("error", message)
    json.member("code", UInt64(code.rawValue))
    json.member("message", message)
    json.endObject()
    return json.bytes[...]
  }

  var http: Int {
    switch code {
    case .ok: 200
    case .cancelled: 499
    case .invalidArgument, .failedPrecondition, .outOfRange: 400
    case .deadlineExceeded: 504
    case .notFound: 404
    case .aborted: 409
    case .permissionDenied: 403
    case .unauthenticated: 401
    case .resourceExhausted: 429
    case .unimplemented: 501
    case .unavailable: 503
    case .unknown, .internalError: 500
    }
  }
}
