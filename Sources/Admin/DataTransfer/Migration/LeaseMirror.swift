internal import AdminSupport
internal import BinaryCodec
internal import ClientProtocol
internal import KeyValueClient

/// Keeps a copy of each of the source's leases alive in the destination, with the same ID and TTL.
///
/// Only `renewContinuously` may run concurrently with other calls. In particular, keys must not be
/// written during `synchronize`, which could revoke an ID that the source has just granted again.
actor LeaseMirror {
  private struct MirroredLease {
    let seconds: UInt64
    /// Distinguishes this lease copy from an earlier one with the same ID, so that a late renewal
    /// response for the earlier one is ignored.
    let generation: Int
    var nextRenewal: ContinuousClock.Instant

    /// The time between renewals: at most a third of the TTL, which leaves time to retry before the
    /// lease expires.
    var renewalInterval: Duration { min(.seconds(seconds) / 3, Limits.leaseRenewalInterval) }
  }

  private let source: EtcdGatewayClient
  private let destination: CopyDestination
  private let replacesConflicts: Bool
  private var copies: [LeaseID: MirroredLease] = [:]
  private var generations = 0
  /// The number of copied leases that expired or were replaced in the destination. Each such loss
  /// may have deleted destination keys that still exist in the source.
  private(set) var losses = 0

  /// - Parameter replacesConflicts: what to do if an unrelated destination lease has the same ID as
  ///   a source lease. If true, the destination lease is revoked; if false, the copy fails.
  init(_ source: EtcdGatewayClient, _ destination: CopyDestination, replacesConflicts: Bool) {
    self.source = source
    self.destination = destination
    self.replacesConflicts = replacesConflicts
  }

  var count: Int { copies.count }

  /// Grants copies of the source's new leases, and revokes the copies of those that have ended.
  /// etcd has no lease events, so this must be called periodically.
  /// - Parameter comparingTTLs: whether to also detect lease IDs that were reused with another TTL,
  ///   which costs one request per lease.
  func synchronize(comparingTTLs: Bool = false) async throws {
    let listed = Set(try await source.leases().map { LeaseID($0) })
    let ids = comparingTTLs ? listed.union(copies.keys) : listed.symmetricDifference(copies.keys)
    _ = try await ids.concurrentMap { try await self.refresh($0) }
  }

  /// Grants a destination lease for each of `ids` that has not been copied yet.
  /// - Returns: The leases that no longer exist in the source.
  func grantMissing(_ ids: some Sequence<LeaseID> & Sendable) async throws -> Set<LeaseID> {
    let missing = Array(Set(ids).filter { copies[$0] == nil })
    let exists = try await missing.concurrentMap { try await self.refresh($0) }
    return Set(zip(missing, exists).filter { !$0.1 }.map(\.0))
  }

  /// Makes the destination's lease match the source's, and returns whether it exists.
  private func refresh(_ id: LeaseID) async throws -> Bool {
    let seconds = try await source.lease(id).map { destination.leaseSeconds(for: $0.seconds) }
    if let copy = copies[id] {
      if copy.seconds == seconds { return true }
      // The source lease has ended, or its ID was reused with another TTL. A lease's TTL cannot be
      // changed, so revoke the destination's lease in both cases. For a reused ID, also increment
      // `losses`, which makes the copier write the lease's keys again.
      if seconds != nil { losses += 1 }
      try await revoke(id)
    }
    guard let seconds else { return false }
    try await grant(id, seconds: seconds)
    return true
  }

  private func revoke(_ id: LeaseID) async throws {
    copies[id] = nil
    do throws(ClientError) { try await destination.api.revokeLease(id) } catch {
      guard error.code == .leaseNotFound else { throw error }
    }
  }

  private func grant(_ id: LeaseID, seconds: UInt64) async throws {
    for _ in 0..<Limits.copyAttempts {
      let start = ContinuousClock.now
      if try await !destination.api.grantLease(id, seconds: seconds) {
        guard let existing = try await destination.api.lease(id, withKeys: true) else { continue }
        guard existing.seconds == seconds, try await isCopy(id, keys: existing.keys) else {
          guard replacesConflicts else { throw conflict(id) }
          losses += 1
          try await revoke(id)
          continue
        }
        guard try await destination.renewLeases([id]).isEmpty else { continue }
      }
      generations += 1
      var copy = MirroredLease(seconds: seconds, generation: generations, nextRenewal: start)
      copy.nextRenewal += copy.renewalInterval
      copies[id] = copy
      return
    }
    throw CommandFailure(
      "cannot copy lease \(id.number): another client of \(destination.name) keeps granting and "
        + "revoking that ID; stop that client, and repeat the \(destination.command)")
  }

  private func conflict(_ id: LeaseID) -> CommandFailure {
    let (name, command) = (destination.name, destination.command)
    return CommandFailure(
      "lease \(id.number) from \(destination.sourceName) has the same ID as a different lease in "
        + "\(name), so its keys would expire at the wrong time. Revoke the lease in \(name), or "
        + "let it expire, and repeat the \(command); --prune also replaces it")
  }

  /// Returns whether the destination's lease with these keys is an earlier copy. A matching ID is
  /// no proof: the other cluster may be Quoin too, which often generates the same IDs.
  private func isCopy(_ id: LeaseID, keys: [Bytes]) async throws -> Bool {
    for key in keys.prefix(Limits.comparedLeaseKeys) {
      if try await source.item(key)?.lease == id.number { return true }
      // The source may have deleted the lease's keys since the earlier import, so also check
      // whether the key itself looks imported.
      if try await destination.api.item(key).map(destination.looksImported) == true { return true }
    }
    return keys.isEmpty
  }

  /// Renews the copied leases until the task is canceled, because their holders still renew only
  /// the originals.
  func renewContinuously(monitor: any ProgressMonitor) async throws {
    var isFailing = false
    while true {
      try await Task.sleep(for: Limits.leaseScanInterval)
      let now = ContinuousClock.now
      do {
        try await renew(copies.compactMap { $0.value.nextRenewal <= now ? $0.key : nil })
        isFailing = false
      } catch let error as ClientError {
        // Only warn and keep retrying. If a copied lease expires in the meantime, the next
        // successful renewal request detects the loss.
        if !isFailing, !Task.isCancelled {
          monitor.warn("retrying lease renewal: \(error.message)")
        }
        isFailing = true
      }
    }
  }

  /// Renews every copied lease now, and adds those that have already expired to `losses`.
  func renewAll() async throws { try await renew(Array(copies.keys)) }

  private func renew(_ ids: [LeaseID]) async throws {
    for first in stride(from: 0, to: ids.count, by: Limits.leasesPerRenewal) {
      let sent = ids[first...].prefix(Limits.leasesPerRenewal).compactMap { id in
        copies[id].map { (id: id, copy: $0) }
      }
      guard !sent.isEmpty else { continue }
      let start = ContinuousClock.now
      let expired = Set(try await destination.renewLeases(sent.map(\.id)))
      for (id, copy) in sent where copies[id]?.generation == copy.generation {
        if expired.contains(id) {
          copies[id] = nil
          losses += 1
        } else {
          copies[id]?.nextRenewal = start + copy.renewalInterval
        }
      }
    }
  }
}
