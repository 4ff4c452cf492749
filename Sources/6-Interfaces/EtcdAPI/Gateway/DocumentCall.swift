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

  init(_ method: Method) { self.method = method }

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
    call = nil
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
    guard !isOver else { return }
    var json = JSONWriter(capacity: 2 * message.count + 64)
    do throws(Status) {
      if method.answersOnce {
        try method.answer.write(message[...], to: &json)
        hasAnswered = true
        return add(.whole(status: 200, json.bytes[...]))
      }
      json.beginObject()
      json.name("result")
      try method.answer.write(message[...], to: &json)
      json.endObject()
      hasAnswered = true
      add(.line(json.bytes[...] + "\n".utf8), taken: taken)
    } catch {
      end(error)
    }
  }

  func end(_ status: Status) {
    guard !isOver else { return }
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
