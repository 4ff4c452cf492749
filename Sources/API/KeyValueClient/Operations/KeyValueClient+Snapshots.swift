public import BinaryCodec
internal import ClientProtocol
internal import JSONText
public import RaftTypes

/// Bytes of a snapshot file, and where they belong.
public struct SnapshotPart: Sendable {
  public let position: LogPosition
  /// Length of the whole file.
  public let size: UInt64
  /// Where in the file `bytes` stand.
  public let offset: UInt64
  public let bytes: Bytes
}

extension KeyValueClient {
  /// Downloads a snapshot file as a node has it on its disk, from `offset` on, in order and no
  /// faster than `take` returns. Files of one position are the same on every node, so a download
  /// that broke off can go on at another one. Nothing is tried again here.
  ///
  /// Throws `ClientError` (`notFound`: this node does not have it), or what `take` throws.
  /// - Parameters:
  ///   - position: which snapshot; nil: the newest that the node has.
  ///   - endpoint: the node to ask; its own address, since only some nodes may have it.
  public func downloadSnapshot(
    _ position: LogPosition?, from offset: UInt64 = 0, at endpoint: Endpoint,
    _ take: (SnapshotPart) async throws -> Void
  ) async throws {
    var target = RequestTarget("/v1/snapshot")
    if let position {
      target.add("term", position.term.number)
      target.add("index", position.index.number)
    }
    target.add("offset", offset)
    let stream = SnapshotStream(
      endpoint: endpoint, target: target.text, offset: offset,
      connectTimeout: configuration.connectTimeout, patience: Limits.downloadSilence,
      encryption: encryption, authorization: configuration.authorization)
    try await stream.run(take)
  }
}

extension KeyValueClient {
  /// Downloads a snapshot that the node makes from its memory while it sends it, so that it needs
  /// no disk space. The bytes are those that `etcdctl snapshot save` gets, and cannot be resumed.
  ///
  /// Throws `ClientError`, or what `take` throws.
  package func streamSnapshot(at endpoint: Endpoint, _ take: (Bytes) throws -> Void) async throws {
    let stream: LineStream
    do throws(AttemptFailure) {
      stream = try await LineStream.open(
        "/v3/maintenance/snapshot", body: Array("{}".utf8)[...], at: endpoint, on: group,
        connectTimeout: configuration.connectTimeout, patience: Limits.downloadSilence,
        encryption: encryption, authorization: configuration.authorization)
    } catch {
      throw error.error
    }
    defer { stream.close() }
    while let blob = try await Self.nextBlob(of: stream, from: endpoint) { try take(blob) }
  }

  private static func nextBlob(
    of stream: LineStream, from endpoint: Endpoint
  ) async throws(ClientError) -> Bytes? {
    do throws(ExchangeFailure) {
      guard let line = try await stream.next() else { return nil }
      let blob: Bytes?
      do throws(ReplyFault) { blob = try Self.blob(in: line) } catch { throw .lost("\(error)") }
      guard let blob else { throw .lost("the node ended the snapshot with an error") }
      return blob
    } catch {
      throw AttemptFailure(error, at: endpoint).error
    }
  }

  /// Nil if the line is an error.
  private static func blob(in line: [UInt8]) throws(ReplyFault) -> Bytes? {
    try ReplyReader.document(line) { scanner throws(JSONFault) -> Bytes? in
      var blob: Bytes?
      try ReplyReader.members(&scanner) { name, scanner throws(JSONFault) in
        guard name == "result" else { return false }
        blob = []
        try ReplyReader.members(&scanner) { name, scanner throws(JSONFault) in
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
