internal import ClientProtocol
internal import RaftTypes

/// Streams a snapshot file from the node's disk.
final class SnapshotFileStream: StreamingResponseSource, SnapshotChunkReceiver {
  private let request: Request
  private let server: HTTPServer
  /// The request for the next chunk. After the first chunk it names a specific snapshot, so that
  /// the download cannot switch to a newer one.
  private var readRequest: SnapshotReadRequest
  /// Nil until the first chunk reports the file size.
  private var remainingBytes: UInt64?
  /// Whether this download counts toward the concurrent download limit.
  private var isAdmitted = false
  /// The connection that is waiting for the chunk being read.
  private var connection: (any ResponseChunkReceiver)?

  let endsOnHalfClose = false

  init(_ readRequest: SnapshotReadRequest, for request: Request, from server: HTTPServer) {
    self.request = request
    self.readRequest = readRequest
    self.readRequest.count = server.limits.snapshotChunk
    self.server = server
  }

  func next(for connection: any ResponseChunkReceiver) {
    if let denial = request.denial(on: server) {
      return connection.receive(
        remainingBytes == nil ? .complete(.rejection(HTTPRejection(denial))) : .aborted)
    }
    if !isAdmitted {
      guard server.metrics.admitDownload() else {
        return connection.receive(.complete(.rejection(.tooManyDownloads)))
      }
      isAdmitted = true
    }
    self.connection = connection
    server.port.read(readRequest, for: self)
  }

  func stop() {
    connection = nil
    if isAdmitted { server.metrics.downloads -= 1 }
  }

  func receive(_ chunk: SnapshotFileChunk?) {
    // The client may have disconnected during the read.
    guard let connection else { return }
    self.connection = nil
    connection.receive(next(chunk))
  }

  private func next(_ read: SnapshotFileChunk?) -> ResponseChunk {
    let isFirst = remainingBytes == nil
    guard let chunk = read, readRequest.offset <= chunk.size else {
      return isFirst ? .complete(.rejection(.noSuchSnapshot)) : .aborted
    }
    let remaining = remainingBytes ?? chunk.size - readRequest.offset
    let bytes = chunk.bytes.prefix(Int(clamping: remaining))
    guard !bytes.isEmpty || remaining == 0 else { return .aborted }
    readRequest.position = chunk.position
    readRequest.offset += UInt64(bytes.count)
    remainingBytes = remaining - UInt64(bytes.count)
    guard isFirst else { return .more(bytes) }
    var head = ResponseHead(header: server.port.header)
    head.content = .bytes
    head.snapshot = (chunk.position, chunk.size)
    return .begin(head, length: Int(clamping: remaining), bytes)
  }
}
