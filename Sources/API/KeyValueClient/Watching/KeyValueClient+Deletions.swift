public import ClientProtocol
internal import RaftTypes

/// The revision at which a key was deleted, and its last value.
public struct KeyDeletion: Hashable, Sendable {
  public let revision: Revision
  /// The deleted key-value pair, or nil if it has been compacted.
  public let item: KeyValue?
}

extension KeyValueClient {
  /// Returns the most recent deletion of a key. Nil if the key exists, or if the retained history
  /// has no deletion of it.
  public func lastDeletion(of key: Bytes) async throws(ClientError) -> KeyDeletion? {
    let oldest = try await node().oldestRevision ?? Revision(1)
    do throws(ClientError) {
      return try await lastDeletion(of: key, since: oldest)
    } catch {
      guard error.code == .compacted else { throw error }
      // Either the store has been compacted again, or feature level 1 compacted it, and then a
      // watch cannot start at the oldest revision.
      let current = try await node().oldestRevision ?? oldest
      return try await lastDeletion(of: key, since: Swift.max(current, oldest.next))
    }
  }

  private func lastDeletion(
    of key: Bytes, since start: Revision
  ) async throws(ClientError) -> KeyDeletion? {
    let query = WatchQuery(range: .key(key), from: start, wantsPrevious: true)
    var watch = ResumableWatch(client: self, query: query, progress: 100)
    var last: KeyDeletion?
    // The first progress notification means that all historical events have been delivered.
    while let update = try await watch.next() {
      switch update {
      case .started: continue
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
