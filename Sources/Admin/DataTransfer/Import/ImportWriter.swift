internal import AdminSupport
internal import BinaryCodec
internal import ClientProtocol
internal import KeyValueClient
internal import RaftTypes

/// Writes the source's changes to the destination in order, after granting their leases.
struct ImportWriter: Sendable {
  let client: KeyValueClient
  let leases: LeaseMirror
  /// Whether the cluster's feature level allows preserving create revisions and versions.
  let keepsOrigins: Bool

  /// Whether writing `item` over `present` would change nothing but the modification revision.
  func matches(_ item: EtcdSource.Item, _ present: KeyValue?) -> Bool {
    guard let present, present.value == item.value, present.lease == item.leaseID else {
      return false
    }
    return origin(of: item).map {
      $0.createRevision == present.createRevision && $0.version == present.version
    } ?? true
  }

  /// Skips changes that exceed `SizeLimits`, and puts whose lease has ended in the source. The
  /// source has since deleted or overwritten the key of such a put.
  /// - Returns: the keys of the puts whose lease has ended.
  @discardableResult
  func write(_ changes: [EtcdWatchStream.Change]) async throws -> [Bytes] {
    var rest = changes.map(translate).filter { $0.rejection() == nil }[...]
    var ended = try await leases.grantMissing(rest.compactMap(\.lease))
    var (skipped, failures) = ([Bytes](), 0)
    while !rest.isEmpty {
      var (batch, next, passed) = (WriteBatch(), rest, [Bytes]())
      while let write = next.first, batch.hasRoom(for: write) {
        next.removeFirst()
        if write.lease.map(ended.contains) == true {
          passed.append(write.key)
        } else {
          batch.append(write)
        }
      }
      do throws(ClientError) {
        if !batch.isEmpty { try await client.transact(batch.transaction, ifUnknown: .sendAgain) }
        (rest, failures) = (next, 0)
        skipped += passed
      } catch {
        guard error.code == .leaseNotFound else { throw error }
        failures += 1
        guard failures < Limits.importAttempts else { throw Self.expiring(error) }
        try await leases.renewAll()
        ended = try await leases.grantMissing(rest.compactMap(\.lease))
      }
    }
    return skipped
  }

  private static func expiring(_ error: ClientError) -> CommandFailure {
    CommandFailure(
      "copied leases expire before their keys can be written (\(error.message)); check the "
        + "cluster's latency with kvctl status, and repeat the import", status: .unavailable)
  }

  private func translate(_ change: EtcdWatchStream.Change) -> WriteBatch.Write {
    switch change {
    case .delete(let key): WriteBatch.Write(key: key, value: nil)
    case .put(let item):
      WriteBatch.Write(
        key: item.key, value: item.value, lease: item.leaseID, origin: origin(of: item))
    }
  }

  private func origin(of item: EtcdSource.Item) -> KeyOrigin? {
    guard keepsOrigins, item.createRevision > 1, item.version > 0 else { return nil }
    return KeyOrigin(createRevision: Revision(item.createRevision), version: item.version)
  }
}

extension EtcdSource.Item {
  var leaseID: LeaseID? { lease == 0 ? nil : LeaseID(lease) }

  /// An error message if the item exceeds `SizeLimits`, or nil otherwise.
  var rejection: String? { WriteBatch.Write(key: key, value: value).rejection() }
}
