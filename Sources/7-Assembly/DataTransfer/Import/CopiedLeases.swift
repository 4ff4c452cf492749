internal import BinaryCodec
internal import ClientProtocol
internal import KeyValueClient

/// The leases of another cluster that exist here, too, under the same numbers.
actor CopiedLeases {
  private let source: EtcdSource
  private let client: KeyValueClient
  /// Their seconds; nil for those that had ended there.
  private var seconds: [UInt64: UInt64?] = [:]

  init(_ source: EtcdSource, _ client: KeyValueClient) {
    self.source = source
    self.client = client
  }

  /// Grants it here if it lives there.
  func has(_ number: UInt64) async throws(ClientError) -> Bool {
    if let known = seconds[number] { return known != nil }
    let granted = try await source.timeToLive(of: number)
    if let granted, let existing = try await client.copyLease(LeaseID(number), seconds: granted) {
      guard try await isCopy(existing, seconds: granted) else {
        throw ClientError(
          .badRequest,
          "lease \(number) from etcd has the same ID as a different lease in this cluster, "
            + "so its keys would expire at the wrong time. Revoke the lease in this cluster, or "
            + "let it expire, and repeat the import",
          outcome: .notApplied, retryable: false)
      }
      _ = try await client.renewLease(existing.id)
    }
    seconds[number] = .some(granted)
    return granted != nil
  }

  /// Whether an earlier import granted it. Two Quoin clusters often use the same numbers.
  private func isCopy(_ lease: LeaseView, seconds: UInt64) async throws(ClientError) -> Bool {
    guard lease.duration == .seconds(seconds) else { return false }
    for key in lease.keys.prefix(Limits.comparedLeaseKeys) {
      let item = try await source.page(from: key, at: 0, limit: 1).items.first
      if item?.key == key, item?.lease == lease.id.number { return true }
    }
    return lease.keys.isEmpty
  }

  /// Their clients renew them there and not here, until they change over. Until the task is
  /// cancelled.
  func keep() async {
    while !Task.isCancelled {
      let shortest = seconds.values.compactMap(\.self).min() ?? 3
      try? await Task.sleep(for: .milliseconds(max(300, min(shortest, 30) * 300)))
      await renew()
    }
  }

  /// Gives each its whole time. One that has ended meanwhile has no keys to keep.
  func renew() async {
    for (number, granted) in seconds where granted != nil {
      _ = try? await client.renewLease(LeaseID(number))
    }
  }
}
