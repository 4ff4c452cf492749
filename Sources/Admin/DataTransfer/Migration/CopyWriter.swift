internal import AdminSupport
internal import BinaryCodec
internal import ClientProtocol
internal import KeyValueClient
internal import RaftTypes

/// Writes the source's changes to the destination in order, after granting their leases.
struct CopyWriter: Sendable {
  let client: KeyValueClient
  let leases: LeaseMirror
  /// Keys that only the destination has and that were not imported. Writing one fails the import.
  let protectedKeys: Set<Bytes>

  /// Returns whether the destination's `existing` key already equals etcd's `item`, apart from its
  /// modification revision.
  func matches(_ item: EtcdGatewayClient.KeyValuePair, _ existing: KeyValue?) -> Bool {
    guard let existing, existing.value == item.value, existing.lease == item.leaseID else {
      return false
    }
    return origin(of: item).map {
      $0.createRevision == existing.createRevision && $0.version == existing.version
    } ?? true
  }

  /// Writes the changes in batched transactions. Skips changes that exceed `SizeLimits`. Also skips
  /// puts whose lease has ended in etcd, because etcd has since deleted or overwritten those keys.
  /// - Returns: the keys that were skipped because their lease has ended.
  @discardableResult
  func write(_ changes: [EtcdWatchStream.KeyChangeEvent]) async throws -> [Bytes] {
    var rest = changes.map(translate).filter { $0.sizeViolation() == nil }[...]
    if let own = rest.first(where: { protectedKeys.contains($0.key) }) {
      throw CommandFailure(
        "the copy is incomplete: etcd has written \(WriteBatch.KeyWrite.quoted(own.key)), which is "
          + "one of this cluster's own keys; delete it, or repeat the import with --overwrite")
    }
    var ended = try await leases.grantMissing(rest.compactMap(\.lease))
    var (skipped, failures) = ([Bytes](), 0)
    while !rest.isEmpty {
      var (batch, next, skippedInBatch) = (WriteBatch(), rest, [Bytes]())
      while let write = next.first, batch.hasRoom(for: write) {
        next.removeFirst()
        if write.lease.map(ended.contains) == true {
          skippedInBatch.append(write.key)
        } else {
          batch.append(write)
        }
      }
      do throws(ClientError) {
        if !batch.isEmpty { try await client.transact(batch.transaction, ifUnknown: .sendAgain) }
        (rest, failures) = (next, 0)
        skipped += skippedInBatch
      } catch {
        guard error.code == .leaseNotFound else { throw error }
        failures += 1
        guard failures < Limits.copyAttempts else { throw Self.leaseExpiryFailure(error) }
        try await leases.renewAll()
        ended = try await leases.grantMissing(rest.compactMap(\.lease))
      }
    }
    return skipped
  }

  private static func leaseExpiryFailure(_ error: ClientError) -> CommandFailure {
    CommandFailure(
      "copied leases expire before their keys can be written (\(error.message)); check the "
        + "cluster's latency with kvctl status, and repeat the import", status: .unavailable)
  }

  private func translate(_ change: EtcdWatchStream.KeyChangeEvent) -> WriteBatch.KeyWrite {
    switch change {
    case .delete(let key): WriteBatch.KeyWrite(key: key, value: nil)
    case .put(let item):
      WriteBatch.KeyWrite(
        key: item.key, value: item.value, lease: item.leaseID, origin: origin(of: item))
    }
  }

  private func origin(of item: EtcdGatewayClient.KeyValuePair) -> ImportedKeyMetadata? {
    guard item.createRevision > 1, item.version > 0 else { return nil }
    return ImportedKeyMetadata(createRevision: Revision(item.createRevision), version: item.version)
  }
}

extension EtcdGatewayClient.KeyValuePair {
  var leaseID: LeaseID? { lease == 0 ? nil : LeaseID(lease) }

  /// An error message if the item exceeds `SizeLimits`, or nil otherwise.
  var sizeViolation: String? { WriteBatch.KeyWrite(key: key, value: value).sizeViolation() }
}
