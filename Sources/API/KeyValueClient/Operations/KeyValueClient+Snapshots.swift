public import BinaryCodec
internal import ClientProtocol
internal import JSONText
public import RaftTypes

/// A chunk of a snapshot file and its offset.
public struct SnapshotPart: Sendable {
  public let position: LogPosition
  /// Length of the whole file.
  public let size: UInt64
  /// The offset of `bytes` in the file.
  public let offset: UInt64
  public let bytes: Bytes
}

extension KeyValueClient {
  /// Downloads a node's snapshot file from `offset` on, passing chunks in order to `consume`, which
  /// applies backpressure. Snapshots at the same position are identical on all nodes, so an
  /// interrupted download can resume from another node. This method does not retry.
  ///
  /// Throws `ClientError` (`notFound` if the node lacks the snapshot), or the error from `consume`.
  /// - Parameters:
  ///   - position: the snapshot to download, or nil for the node's newest.
  ///   - endpoint: the node's own address, because not every node may have the snapshot.
  public func downloadSnapshot(
    _ position: LogPosition?, from offset: UInt64 = 0, at endpoint: Endpoint,
    _ consume: (SnapshotPart) async throws -> Void
  ) async throws {
    var target = URLBuilder("/v1/snapshot")
    if let position {
      target.add("term", position.term.number)
      target.add("index", position.index.number)
    }
    target.add("offset", offset)
    let stream = SnapshotStream(
      endpoint: endpoint, target: target.text, offset: offset,
      connectTimeout: configuration.connectTimeout, timeout: Limits.downloadIdleTimeout,
      encryption: encryption, authorization: configuration.authorization)
    try await stream.run(consume)
  }
}

extension KeyValueClient {
  /// Downloads a snapshot that the node streams from memory, without using disk space. The bytes
  /// are the same as for `etcdctl snapshot save`, and the download cannot be resumed.
  ///
  /// Throws `ClientError`, or the error from `consume`.
  package func streamSnapshot(at endpoint: Endpoint, _ consume: (Bytes) throws -> Void) async throws
  {
    let stream: HTTPLineStream
    do throws(RequestAttemptError) {
      stream = try await HTTPLineStream.open(
        "/v3/maintenance/snapshot", body: Array("{}".utf8)[...], at: endpoint, on: group,
        connectTimeout: configuration.connectTimeout, timeout: Limits.downloadIdleTimeout,
        encryption: encryption, authorization: configuration.authorization)
    } catch {
      throw error.error
    }
    defer { stream.close() }
    while let blob = try await Self.nextBlob(of: stream, from: endpoint) { try consume(blob) }
  }

  private static func nextBlob(
    of stream: HTTPLineStream, from endpoint: Endpoint
  ) async throws(ClientError) -> Bytes? {
    do throws(HTTPTransportError) {
      guard let line = try await stream.next() else { return nil }
      let blob: Bytes?
      do throws(ReplyDecodingError) { blob = try Self.blob(in: line) } catch {
        throw .lost("\(error)")
      }
      guard let blob else { throw .lost("the node ended the snapshot with an error") }
      return blob
    } catch {
      throw RequestAttemptError(error, at: endpoint).error
    }
  }

  /// Returns the snapshot bytes in one JSON line of the stream, or nil if the line reports an
  /// error.
  private static func blob(in line: [UInt8]) throws(ReplyDecodingError) -> Bytes? {
    try JSONReplyParser.document(line) { scanner throws(JSONError) -> Bytes? in
      var blob: Bytes?
      try JSONReplyParser.members(&scanner) { name, scanner throws(JSONError) in
        guard name == "result" else { return false }
        blob = []
        try JSONReplyParser.members(&scanner) { name, scanner throws(JSONError) in
          guard name == "blob" else { return false }
          blob = try scanner.readBase64()
          return true
        }
        return true
      }
      return blob
    }
  }
}
