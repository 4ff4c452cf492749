package import BinaryCodec
package import ClientProtocol
internal import JSONText

/// What happens to the keys of another cluster, in order.
package struct EtcdChanges: Sendable {
  /// What happened to one key.
  package enum Change: Sendable {
    case put(EtcdSource.Item)
    case delete(Bytes)
  }

  /// The changes of one response. The last revision may continue in the next one.
  package struct News: Sendable {
    package var changes: [Change] = []
    /// Everything up to it was told; 0: that is not said here.
    package var revision: UInt64 = 0
    fileprivate var hasBegun = false
    fileprivate var isFragment = false
    fileprivate var compacted: UInt64 = 0
    fileprivate var isCanceled = false
  }

  private let stream: LineStream
  private let endpoint: Endpoint

  init(_ stream: LineStream, _ endpoint: Endpoint) {
    self.stream = stream
    self.endpoint = endpoint
  }

  /// Throws `compacted` when what would come next is not kept there any more.
  package func next() async throws(ClientError) -> News {
    let news: News
    do throws(ExchangeFailure) {
      guard let line = try await stream.next() else {
        throw .lost("the server closed the watch stream unexpectedly")
      }
      do throws(ReplyFault) { news = try Self.news(in: line) } catch { throw .lost("\(error)") }
    } catch {
      throw AttemptFailure(error, at: endpoint).error
    }
    guard !news.isCanceled, news.compacted == 0 else {
      let cause = news.compacted > 0 ? ", because it compacted revision \(news.compacted)" : ""
      throw ClientError(
        news.compacted > 0 ? .compacted : .connectionLost, "\(endpoint) ended the watch\(cause)",
        outcome: .notApplied, retryable: news.compacted == 0)
    }
    return news
  }

  private static func news(in line: [UInt8]) throws(ReplyFault) -> News {
    try ReplyReader.document(line) { scanner throws(JSONFault) in
      var news = News()
      try ReplyReader.members(&scanner) { name, scanner throws(JSONFault) in
        news.isCanceled = name == "error" || news.isCanceled
        guard name == "result" else { return false }
        try ReplyReader.members(&scanner) { name, scanner throws(JSONFault) in
          try read(name, &scanner, into: &news)
        }
        return true
      }
      // What was missed is still to come then.
      if news.hasBegun { news.revision = 0 }
      // A watch that is opened again must repeat the revision of which a part is missing.
      if news.isFragment, news.revision > 0 { news.revision -= 1 }
      return news
    }
  }

  private static func read(
    _ name: String, _ scanner: inout JSONScanner, into news: inout News
  ) throws(JSONFault) -> Bool {
    switch name {
    case "header": news.revision = try EtcdText.revision(&scanner)
    case "created": news.hasBegun = try scanner.readBool()
    case "fragment": news.isFragment = try scanner.readBool()
    case "canceled": news.isCanceled = try scanner.readBool()
    case "compact_revision": news.compacted = try EtcdText.number(&scanner)
    case "events":
      try scanner.beginArray()
      while try scanner.nextElement() {
        var (item, isDeletion) = (EtcdSource.Item(), false)
        try ReplyReader.members(&scanner) { name, scanner throws(JSONFault) in
          switch name {
          case "type": isDeletion = try scanner.readString() == "DELETE"
          case "kv": item = try EtcdText.item(&scanner)
          default: return false
          }
          return true
        }
        // The header's may be far ahead, while older changes are caught up with.
        news.revision = item.revision
        news.changes.append(isDeletion ? .delete(item.key) : .put(item))
      }
    default: return false
    }
    return true
  }
}
