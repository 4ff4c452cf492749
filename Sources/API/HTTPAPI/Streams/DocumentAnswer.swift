package import BinaryCodec
internal import ClientProtocol
package import ClientServices

/// Another API on the same port, with JSON documents of its own: etcd's.
package protocol DocumentAPI: AnyObject {
  /// - Parameters:
  ///   - place: what the path has behind `/v3`.
  ///   - credential: nil if the client presents none.
  /// - Returns: nil when there is nothing at that place.
  func answer(_ place: String, _ body: Bytes, _ credential: Credential?) -> (any DocumentSource)?
  /// What `/version` and `/health` say, with the HTTP status.
  func describe(_ subject: DocumentSubject) -> (status: Int, document: Bytes)
}

/// What clients ask of a server before they use it.
package enum DocumentSubject: Sendable {
  case version
  /// Whether there is a leader, too.
  case health
  case nodeHealth
}

/// The answer to one request, which may go on.
package protocol DocumentSource: AnyObject {
  /// Whether it ends only when the client does.
  var goesOn: Bool { get }
  /// Asks for the next piece: `take` is called once, at any later moment on the event loop or
  /// before this returns, unless `stop` comes first.
  func next(_ take: @escaping (DocumentPiece) -> Void)
  func stop()
}

/// A part of an answer that another API gives.
package enum DocumentPiece {
  /// The only one.
  case whole(status: Int, Bytes)
  case line(Bytes)
  case end(Bytes)
}

/// Passes the documents of another API on to a client.
final class DocumentAnswer: AnswerSource {
  private let request: Request
  private let server: HTTPServer
  private var source: (any DocumentSource)?
  private var hasBegun = false
  /// The part of a long document that is still to send.
  private var rest: Bytes = []

  init(_ request: Request, on server: HTTPServer) {
    self.request = request
    self.server = server
  }

  var endsWithInput: Bool { source?.goesOn ?? false }

  func next(for connection: any PieceTaker) {
    guard rest.isEmpty else { return connection.take(.more(chunk(of: rest))) }
    let place = "/" + String(decoding: request.key, as: UTF8.self)
    guard
      let source = source
        ?? server.documents?.answer(place, request.body, request.credential)
    else {
      return connection.take(.instead(.refusal(Refusal(.noSuchRoute(nil)))))
    }
    self.source = source
    source.next { connection.take(self.piece($0)) }
  }

  func stop() { source?.stop() }

  /// A whole document could exceed what all connections together may hold unsent.
  /// Chunks are large all the same, because some clients parse each as one document of a watch.
  private func chunk(of bytes: Bytes) -> Bytes {
    let chunk = bytes.prefix(max(1, server.limits.unsentBytes / 2))
    rest = chunk.count < bytes.count ? bytes[chunk.endIndex...] : []
    return chunk
  }

  private func piece(_ piece: DocumentPiece) -> AnswerPiece {
    var head = ResponseHead(stamp: server.port.stamp)
    switch piece {
    case .whole(let status, let bytes):
      head.status = status
      return .begin(head, length: bytes.count, chunk(of: bytes))
    case .line(let bytes):
      defer { hasBegun = true }
      head.content = .documents
      return hasBegun ? .more(chunk(of: bytes)) : .begin(head, length: nil, chunk(of: bytes))
    case .end(let bytes):
      return hasBegun ? .end(bytes) : .begin(head, length: bytes.count, bytes)
    }
  }
}
