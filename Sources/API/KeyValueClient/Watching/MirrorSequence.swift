public import ClientProtocol
internal import RaftTypes

/// The keys of a range, again after each change; see `KeyValueClient.mirror`.
public struct MirrorSequence: AsyncSequence, Sendable {
  /// All keys as they stood at one revision.
  public typealias Element = MirroredKeys
  /// What ends the mirror.
  public typealias Failure = ClientError

  let client: KeyValueClient
  let range: KeyRange

  /// Asks for nothing before the first `next`.
  public func makeAsyncIterator() -> Iterator { Iterator(client: client, range: range) }

  /// Holds the keys and one connection. No lock: one task iterates.
  public struct Iterator: AsyncIteratorProtocol {
    private let client: KeyValueClient
    private let range: KeyRange
    private var keys: MirroredKeys?
    private var changes: WatchSequence.Iterator?

    init(client: KeyValueClient, range: KeyRange) {
      self.client = client
      self.range = range
    }

    /// The keys as they are at first, then after each change; nil once the task was cancelled.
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
          keys?.follow(change)
          return keys
        } catch {
          // Cut off for so long that what happened meanwhile is forgotten: everything is read anew.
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
  /// Keeps a copy of a range: all its keys as they are, then all of them again after each change.
  /// Each copy is whole, the state of one revision, and none is older than the one before.
  ///
  ///     for try await workers in client.mirror(.prefix("workers/")) {
  ///       print(workers.count, "work;", workers["workers/7"]?.valueText ?? "7 does not")
  ///
  /// Goes on across failovers, as `watch` does.
  public func mirror(_ range: KeyRange) -> MirrorSequence {
    MirrorSequence(client: self, range: range)
  }
}
