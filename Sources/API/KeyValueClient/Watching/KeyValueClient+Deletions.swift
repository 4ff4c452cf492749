public import ClientProtocol
internal import RaftTypes

/// The end of a key.
public struct KeyDeletion: Hashable, Sendable {
  public let revision: Revision
  /// What was deleted; nil when that is not kept any more.
  public let item: KeyValue?
}

extension KeyValueClient {
  /// When a key that does not exist was deleted, and what it was. Nil: it did not exist as far as
  /// history is kept, or it does exist.
  public func lastDeletion(of key: Bytes) async throws(ClientError) -> KeyDeletion? {
    let oldest = try await node().oldestRevision
    let query = WatchQuery(range: .key(key), from: oldest ?? Revision(1), wantsPrevious: true)
    var feed = WatchFeed(client: self, query: query, progress: 100)
    var last: KeyDeletion?
    // The first word of progress comes once everything was told.
    while let news = try await feed.next() {
      switch news {
      case .begun: continue
      case .progress: return last
      case .changes(let change):
        guard let event = change.events.last else { continue }
        last =
          event.item == nil ? KeyDeletion(revision: change.revision, item: event.previous) : nil
      }
    }
    return last
  }
}
