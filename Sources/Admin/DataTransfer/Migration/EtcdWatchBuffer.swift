internal import BinaryCodec
internal import ClientProtocol
internal import KeyValueClient

/// Reads ahead in an etcd watch and batches its changes. etcd sends one response per revision. If
/// the copier wrote each response in its own transaction, it could not keep up with etcd's
/// concurrent writers.
actor EtcdWatchBuffer {
  /// The key changes from one or more consecutive etcd watch responses.
  struct ChangeBatch {
    var changes: [EtcdWatchStream.KeyChangeEvent] = []
    /// With this batch, all changes up to this revision have been delivered.
    var revision: UInt64 = 0

    /// A transaction writes a key only once, so replicating every update of a busy key would fall
    /// behind. Creations and deletions all stay, because they determine the order of lock queues.
    var withoutSupersededUpdates: [EtcdWatchStream.KeyChangeEvent] {
      var (kept, laterKeys) = ([EtcdWatchStream.KeyChangeEvent](), Set<Bytes>())
      for change in changes.reversed() {
        if case .put(let item) = change, !laterKeys.insert(item.key).inserted, item.version > 1 {
          continue
        }
        kept.append(change)
      }
      return Array(kept.reversed())
    }
  }

  private var batch: ChangeBatch?
  private var bytes = 0
  private var failure: ClientError?

  /// Reads until the watch fails or the task is cancelled.
  func fill(from watch: EtcdWatchStream) async throws {
    while failure == nil {
      while bytes >= Limits.pageBytes || batch?.changes.count ?? 0 >= Limits.pendingChanges {
        try await Task.sleep(for: Limits.changePollInterval)
      }
      do throws(ClientError) {
        let response = try await watch.next()
        var grown = batch.take() ?? ChangeBatch()
        grown.changes += response.changes
        grown.revision = max(grown.revision, response.revision)
        batch = grown
        for case .put(let item) in response.changes { bytes += item.key.count + item.value.count }
      } catch {
        failure = error
      }
    }
  }

  /// Returns the changes received since the last call, or nil after a short wait. A watch error is
  /// thrown only after all earlier changes were returned.
  func next() async throws -> ChangeBatch? {
    if batch == nil, failure == nil { try await Task.sleep(for: Limits.changePollInterval) }
    if batch == nil, let failure { throw failure }
    bytes = 0
    return batch.take()
  }

  /// Runs `body` with a buffer that a background task fills with etcd's changes after `revision`.
  static func reading(
    _ source: EtcdGatewayClient, after revision: UInt64,
    _ body: (EtcdWatchBuffer) async throws -> Void
  ) async throws {
    let (watch, buffer) = (try await source.changes(after: revision), EtcdWatchBuffer())
    let reader = Task { try await buffer.fill(from: watch) }
    defer { reader.cancel() }
    try await body(buffer)
  }
}
