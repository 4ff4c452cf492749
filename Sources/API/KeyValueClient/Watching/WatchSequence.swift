public import ClientProtocol
internal import RaftTypes

/// Changes as they happen; see `KeyValueClient.watch`. Each iteration is a watch of its own.
public struct WatchSequence: AsyncSequence, Sendable {
  /// All that one revision did to the watched keys.
  public typealias Element = RevisionEvents
  /// What ends the watch; what was heard before stays valid.
  public typealias Failure = ClientError

  let client: KeyValueClient
  let query: WatchQuery

  /// Asks for nothing before the first `next`.
  public func makeAsyncIterator() -> Iterator { Iterator(client: client, query: query) }

  /// Holds one connection, and replaces it when it is lost. No lock: one task iterates.
  public struct Iterator: AsyncIteratorProtocol {
    private var feed: WatchFeed

    init(client: KeyValueClient, query: WatchQuery) {
      feed = WatchFeed(client: client, query: query)
    }

    /// The next revision that changed something; nil once the task was cancelled.
    public mutating func next(
      isolation actor: isolated (any Actor)? = #isolation
    ) async throws(ClientError) -> RevisionEvents? {
      while let news = try await feed.next() {
        if case .changes(let events) = news { return events }
      }
      return nil
    }
  }
}

extension KeyValueClient {
  /// Follows the changes of keys: every revision that touches them, in order, whole, and once. A
  /// lost connection is replaced and nothing is missed meanwhile, also across failovers.
  ///
  ///     for try await change in client.watch(.prefix("workers/")) {
  ///       for event in change.events { print(change.revision.number, event.keyText) }
  ///     }
  ///
  /// Ends when its task is cancelled. Throws when the cluster cannot be reached at first, within
  /// the client's deadline; later it keeps trying, unless its credentials are rejected, or its TLS
  /// handshakes for three deadlines. Throws `compacted` when the revisions to go on with were
  /// compacted: read the keys anew then, as `mirror` does by itself.
  ///
  /// - Parameters:
  ///   - from: begin with this revision, which may be past; nil: with what comes from now on.
  ///   - wantsPrevious: events carry the key as it was before, too.
  public func watch(
    _ range: KeyRange, from: Revision? = nil, wantsPrevious: Bool = false
  ) -> WatchSequence {
    WatchSequence(
      client: self, query: WatchQuery(range: range, from: from, wantsPrevious: wantsPrevious))
  }
}
