internal import AdminSupport
internal import BinaryCodec
internal import ClientProtocol
internal import KeyValueClient
internal import RaftTypes

/// Writes the source's changes to the destination in order, after granting their leases.
struct CopyWriter: Sendable {
  let destination: CopyDestination
  let leases: LeaseMirror
  /// Keys that only the destination has and that were not imported. Writing one fails the copy.
  let protectedKeys: Set<Bytes>

  /// Returns whether the destination's `existing` key is up to date with the source's `item`.
  func matches(
    _ item: EtcdGatewayClient.KeyValuePair, _ existing: EtcdGatewayClient.KeyValuePair
  ) -> Bool {
    guard existing.value == item.value, existing.lease == item.lease else { return false }
    // An etcd that was restored from before the import has equal keys with lower revisions.
    if destination.isEtcd { return existing.revision >= item.revision }
    return origin(of: item) == nil
      || (item.createRevision, item.version) == (existing.createRevision, existing.version)
  }

  /// Writes the changes in batched transactions. Skips changes that exceed `SizeLimits`. Also skips
  /// puts whose lease has ended in the source, which has since deleted or overwritten those keys.
  /// - Parameter areEvents: whether the changes continue what the destination has, so that only a
  ///   put of version 1 creates a key.
  /// - Returns: the keys that were skipped because their lease has ended.
  @discardableResult
  func write(
    _ changes: [EtcdWatchStream.KeyChangeEvent], areEvents: Bool = false
  ) async throws -> [Bytes] {
    var rest = changes.map(translate).filter { destination.isEtcd || $0.sizeViolation() == nil }[
      ...]
    if let own = rest.first(where: { protectedKeys.contains($0.key) }) {
      throw CommandFailure(
        "the copy is incomplete: \(destination.sourceName) has written "
          + "\(WriteBatch.KeyWrite.quoted(own.key)), which is one of \(destination.name)'s own "
          + "keys; delete it, or repeat the \(destination.command) with --overwrite")
    }
    var ended = try await leases.grantMissing(rest.compactMap(\.lease))
    var (skipped, failures) = ([Bytes](), 0)
    while !rest.isEmpty {
      var (batch, next, skippedInBatch) = (WriteBatch(), rest, [Bytes]())
      var queues = Set<Bytes>()
      while let write = next.first, batch.hasRoom(for: write) {
        // Two waiters for a lock that were created at one revision would both hold it.
        if destination.isEtcd, write.lease != nil, !areEvents || write.origin?.version == 1,
          let queue = LockOrder.queue(of: write.key), !queues.insert(queue).inserted
        {
          break
        }
        next.removeFirst()
        if write.lease.map(ended.contains) == true {
          skippedInBatch.append(write.key)
        } else {
          batch.append(write)
        }
      }
      do {
        if !batch.isEmpty { try await destination.write(batch) }
        (rest, failures) = (next, 0)
        skipped += skippedInBatch
      } catch let error as ClientError where error.code == .leaseNotFound {
        failures += 1
        guard failures < Limits.copyAttempts else { throw leaseExpiryFailure(error) }
        try await leases.renewAll()
        ended = try await leases.grantMissing(rest.compactMap(\.lease))
      }
    }
    return skipped
  }

  private func leaseExpiryFailure(_ error: ClientError) -> CommandFailure {
    CommandFailure(
      "copied leases expire before their keys can be written (\(error.message)); check "
        + "\(destination.name)'s latency, and repeat the \(destination.command)",
      status: .unavailable)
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
