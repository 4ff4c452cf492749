package import BinaryCodec
package import ClientProtocol
internal import JSONText

/// An ordered stream of the key changes in an etcd cluster.
package struct EtcdWatchStream: Sendable {
  /// A put or deletion of one key.
  package enum KeyChangeEvent: Sendable {
    case put(EtcdGatewayClient.KeyValuePair)
    case delete(Bytes)
  }

  /// The key changes in one etcd watch response. The changes of its last revision may continue in
  /// the next response.
  package struct ChangeBatch: Sendable {
    package var changes: [KeyChangeEvent] = []
    /// The revision up to which all changes have been delivered, or 0 if this response does not
    /// establish one.
    package var revision: UInt64 = 0
    fileprivate var isCreated = false
    fileprivate var isFragment = false
    fileprivate var compactRevision: UInt64 = 0
    fileprivate var isCanceled = false
  }

  private let stream: HTTPLineStream
  private let endpoint: Endpoint

  init(_ stream: HTTPLineStream, _ endpoint: Endpoint) {
    self.stream = stream
    self.endpoint = endpoint
  }

  /// Returns the next batch. Throws `compacted` if etcd has already compacted the next revision.
  package func next() async throws(ClientError) -> ChangeBatch {
    let batch: ChangeBatch
    do throws(HTTPTransportError) {
      guard let line = try await stream.next() else {
        throw .lost("the server closed the watch stream unexpectedly")
      }
      do throws(ReplyDecodingError) { batch = try Self.parseBatch(in: line) } catch {
        throw .lost("\(error)")
      }
    } catch {
      throw RequestAttemptError(error, at: endpoint).error
    }
    guard !batch.isCanceled, batch.compactRevision == 0 else {
      let cause =
        batch.compactRevision > 0 ? ", because it compacted revision \(batch.compactRevision)" : ""
      throw ClientError(
        batch.compactRevision > 0 ? .compacted : .connectionLost,
        "\(endpoint) ended the watch\(cause)",
        outcome: .notApplied, retryable: batch.compactRevision == 0)
    }
    return batch
  }

  private static func parseBatch(in line: [UInt8]) throws(ReplyDecodingError) -> ChangeBatch {
    try JSONReplyParser.document(line) { scanner throws(JSONError) in
      var batch = ChangeBatch()
      try JSONReplyParser.members(&scanner) { name, scanner throws(JSONError) in
        batch.isCanceled = name == "error" || batch.isCanceled
        guard name == "result" else { return false }
        try JSONReplyParser.members(&scanner) { name, scanner throws(JSONError) in
          try read(name, &scanner, into: &batch)
        }
        return true
      }
      // etcd sends the `created` response before it replays past events. The revision in that
      // response therefore does not mean that earlier events have been delivered.
      if batch.isCreated { batch.revision = 0 }
      // etcd may split one revision's events across several response fragments, so this fragment's
      // last revision may be incomplete. Report progress only up to the preceding revision, so that
      // a reopened watch fetches the incomplete revision again.
      if batch.isFragment, batch.revision > 0 { batch.revision -= 1 }
      return batch
    }
  }

  private static func read(
    _ name: String, _ scanner: inout JSONScanner, into batch: inout ChangeBatch
  ) throws(JSONError) -> Bool {
    switch name {
    case "header": batch.revision = try EtcdJSONParser.number(named: "revision", &scanner)
    case "created": batch.isCreated = try scanner.readBool()
    case "fragment": batch.isFragment = try scanner.readBool()
    case "canceled": batch.isCanceled = try scanner.readBool()
    case "compact_revision": batch.compactRevision = try EtcdJSONParser.number(&scanner)
    case "events":
      try scanner.beginArray()
      while try scanner.nextElement() {
        var (item, isDeletion) = (EtcdGatewayClient.KeyValuePair(), false)
        try JSONReplyParser.members(&scanner) { name, scanner throws(JSONError) in
          switch name {
          case "type": isDeletion = try scanner.readString() == "DELETE"
          case "kv": item = try EtcdJSONParser.item(&scanner)
          default: return false
          }
          return true
        }
        // Use the event's revision: the header's may be far ahead while the watch catches up.
        batch.revision = item.revision
        batch.changes.append(isDeletion ? .delete(item.key) : .put(item))
      }
    default: return false
    }
    return true
  }
}
