internal import ClientProtocol
internal import RaftTypes

/// The file of a snapshot, read from the node's disk.
final class SnapshotDownload: AnswerSource, SnapshotTaker {
  private let request: Request
  private let server: HTTPServer
  /// What is read next; names the file once the first piece has come.
  private var wish: SnapshotWish
  /// Bytes still owed; nil until the first piece has told.
  private var left: UInt64?
  /// Counted among the downloads.
  private var isAdmitted = false
  /// Whoever waits for the piece that is being read.
  private var connection: (any PieceTaker)?

  let endsWithInput = false

  init(_ wish: SnapshotWish, for request: Request, from server: HTTPServer) {
    self.request = request
    self.wish = wish
    self.wish.count = server.limits.snapshotPiece
    self.server = server
  }

  func next(for connection: any PieceTaker) {
    if let denial = request.denial(on: server) {
      return connection.take(left == nil ? .instead(.refusal(Refusal(denial))) : .broken)
    }
    if !isAdmitted {
      guard server.gauges.downloads < server.limits.downloads else {
        return connection.take(.instead(.refusal(.tooManyDownloads)))
      }
      isAdmitted = true
      server.gauges.downloads += 1
    }
    self.connection = connection
    server.port.read(wish, for: self)
  }

  func stop() {
    connection = nil
    if isAdmitted { server.gauges.downloads -= 1 }
  }

  func take(_ piece: SnapshotPiece?) {
    // Nil: the client has left while its piece was being read.
    guard let connection else { return }
    self.connection = nil
    connection.take(next(piece))
  }

  private func next(_ read: SnapshotPiece?) -> AnswerPiece {
    let isFirst = left == nil
    guard let piece = read, wish.offset <= piece.size else {
      return isFirst ? .instead(.refusal(.noSuchSnapshot)) : .broken
    }
    let owed = left ?? piece.size - wish.offset
    let bytes = piece.bytes.prefix(Int(clamping: owed))
    guard !bytes.isEmpty || owed == 0 else { return .broken }
    wish.position = piece.position
    wish.offset += UInt64(bytes.count)
    left = owed - UInt64(bytes.count)
    guard isFirst else { return .more(bytes) }
    var head = ResponseHead(stamp: server.port.stamp)
    head.content = .bytes
    head.snapshot = (piece.position, piece.size)
    return .begin(head, length: Int(clamping: owed), bytes)
  }
}
