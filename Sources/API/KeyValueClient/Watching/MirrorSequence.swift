public import ClientProtocol
internal import RaftTypes

/// Snapshots of a key range, one after each change, as returned by `KeyValueClient.mirror`.
public struct MirrorSequence: AsyncSequence, Sendable {
  /// All keys of the range at one revision.
  public typealias Element = MirroredKeys
  /// The error that iteration can throw.
  public typealias Failure = ClientError

  let client: KeyValueClient
  let range: KeyRange

  /// No request is sent until the first call to `next`.
  public func makeAsyncIterator() -> Iterator { Iterator(client: client, range: range) }

  /// Holds the keys and one connection. Not thread-safe: iterate from a single task.
  public struct Iterator: AsyncIteratorProtocol {
    private let client: KeyValueClient
    private let range: KeyRange
    private var keys: MirroredKeys?
    private var changes: WatchSequence.Iterator?

    init(client: KeyValueClient, range: KeyRange) {
      self.client = client
      self.range = range
    }

    /// Returns the initial keys, then the keys after each change. Nil once the task is canceled.
    public mutating func next(
      isolation actor: isolated (any Actor)? = #isolation
    ) async throws(ClientError) -> MirroredKeys? {
      while !Task.isCancelled {
        do throws(ClientError) {
          guard var iterator = changes else {
            let found = try await Self.read(range, client)
            changes = client.watch(range, from: found.revision.next).makeAsyncIterator()
            keys = found
            return found
          }
          let change = try await iterator.next()
          changes = iterator
          guard let change else { return nil }
          keys?.apply(change)
          return keys
        } catch {
          // The missed revisions were compacted during a disconnection, so read the whole range
          // again.
          guard error.code == .compacted else { throw error }
          changes = nil
        }
      }
      return nil
    }

    private static func read(
      _ range: KeyRange, _ client: KeyValueClient
    ) async throws(ClientError) -> MirroredKeys {
      let first = try await client.page(RangeQuery(range: range, limit: 1))
      var keys = MirroredKeys(revision: first.readRevision)
      let query = RangeQuery(range: range, revision: first.readRevision)
      for try await item in client.range(query) { keys.add(item) }
      return keys
    }
  }
}

extension KeyValueClient {
  /// Mirrors a range: yields all its current keys, then all of them again after each change. Each
  /// copy is a consistent view of one revision, and revisions never decrease.
  ///
  /// Like `watch`, it continues across failovers. docs/guides/LIBRARIES.md has an example.
  public func mirror(_ range: KeyRange) -> MirrorSequence {
    MirrorSequence(client: self, range: range)
  }
}
