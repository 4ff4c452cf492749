public import ClientProtocol
internal import RaftTypes

/// A stream of key changes, as returned by `KeyValueClient.watch`. Every iterator opens its own
/// watch on the server.
public struct WatchSequence: AsyncSequence, Sendable {
  /// All events of one revision on the watched keys.
  public typealias Element = RevisionEvents
  /// The error that iteration can throw. Events delivered before it remain valid.
  public typealias Failure = ClientError

  let client: KeyValueClient
  let query: WatchQuery

  /// No request is sent until the first call to `next`.
  public func makeAsyncIterator() -> Iterator { Iterator(client: client, query: query) }

  /// Holds one connection, and reconnects when it is lost. Not thread-safe: iterate from a single
  /// task.
  public struct Iterator: AsyncIteratorProtocol {
    private var watch: ResumableWatch

    init(client: KeyValueClient, query: WatchQuery) {
      watch = ResumableWatch(client: client, query: query)
    }

    /// Returns the events of the next revision that changed a watched key, or nil once the task is
    /// canceled.
    public mutating func next(
      isolation actor: isolated (any Actor)? = #isolation
    ) async throws(ClientError) -> RevisionEvents? {
      while let event = try await watch.next() {
        if case .changes(let events) = event { return events }
      }
      return nil
    }
  }
}

extension KeyValueClient {
  /// Watches a key range. Every revision that changes it is delivered in order, in full and exactly
  /// once, including across reconnects and failovers.
  ///
  ///     for try await change in client.watch(.prefix("workers/")) {
  ///       for event in change.events { print(change.revision.number, event.keyText) }
  ///     }
  ///
  /// Ends when its task is canceled. Throws if the watch cannot be established within the client's
  /// deadline. After that it keeps retrying, unless its credentials are rejected, or its TLS
  /// handshakes are rejected for three deadlines. Throws `compacted` if the next revision has been
  /// compacted: read the keys again, as `mirror` does automatically.
  ///
  /// - Parameters:
  ///   - from: the first revision, which may be in the past; nil for future changes only.
  ///   - wantsPrevious: whether events include the previous key-value pair.
  public func watch(
    _ range: KeyRange, from: Revision? = nil, wantsPrevious: Bool = false
  ) -> WatchSequence {
    WatchSequence(
      client: self, query: WatchQuery(range: range, from: from, wantsPrevious: wantsPrevious))
  }
}
