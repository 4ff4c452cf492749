internal import AdminSupport
internal import BinaryCodec
internal import ClientProtocol
internal import KeyValueClient

/// The cluster that a copy writes to. Quoin's own API can set a key's create revision and version,
/// and renew many leases at once; etcd's can do neither.
struct CopyDestination: Sendable {
  let api: EtcdGatewayClient
  /// Nil if the destination is etcd.
  let quoin: KeyValueClient?

  init(etcd: EtcdGatewayClient) { (api, quoin) = (etcd, nil) }
  init(quoin: KeyValueClient) { (api, self.quoin) = (EtcdGatewayClient(quoin), quoin) }

  var isEtcd: Bool { quoin == nil }
  var name: String { isEtcd ? "etcd" : "this cluster" }
  var sourceName: String { isEtcd ? "Quoin" : "etcd" }
  var sourceOption: String { isEtcd ? "--endpoints" : "--from-etcd" }
  var command: String { isEtcd ? "export" : "import" }

  /// An imported key keeps the source's create revision, which is at least `Limits.revisionGap`
  /// below its modification revision in the destination.
  func looksImported(_ item: EtcdGatewayClient.KeyValuePair) -> Bool {
    !isEtcd && item.revision >= item.createRevision + Limits.revisionGap
  }

  /// The nearest TTL that the destination grants.
  func leaseSeconds(for seconds: UInt64) -> UInt64 {
    let range = isEtcd ? Limits.etcdLeaseSeconds : Limits.leaseSeconds
    return min(max(seconds, range.lowerBound), range.upperBound)
  }

  func write(_ batch: WriteBatch) async throws {
    if let quoin {
      try await quoin.transact(batch.transaction, ifUnknown: .sendAgain)
      return
    }
    do throws(ClientError) { try await api.apply(batch.transaction) } catch {
      guard error.code == .tooLarge, case .put(let put)? = batch.transaction.success.first else {
        throw error
      }
      throw CommandFailure(
        "the copy is incomplete: the write of \(WriteBatch.KeyWrite.quoted(put.key)) is too large "
          + "for etcd; restart etcd with --max-request-bytes 2097152, and repeat the export")
    }
  }

  /// - Returns: the leases that had already expired or been revoked.
  func renewLeases(_ ids: [LeaseID]) async throws -> [LeaseID] {
    if let quoin { return try await quoin.renewLeases(ids) }
    let starts = Array(stride(from: 0, to: ids.count, by: Limits.leasesPerEtcdRenewal))
    let expired = try await starts.concurrentMap { [api] start in
      try await api.renewLeases(Array(ids[start...].prefix(Limits.leasesPerEtcdRenewal)))
    }
    return Array(expired.joined())
  }
}
