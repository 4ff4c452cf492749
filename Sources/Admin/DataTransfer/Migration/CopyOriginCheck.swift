internal import AdminSupport
internal import BinaryCodec
internal import ClientProtocol
internal import KeyValueClient
internal import RaftTypes

/// Checks, before an import writes anything, that it would overwrite only previously imported data.
///
/// An import leaves no marker. But an imported key keeps its create revision and version from the
/// source, so the source's history shows whether the key came from there.
struct CopyOriginCheck {
  private typealias Pair = (present: KeyValue, item: EtcdGatewayClient.KeyValuePair)

  let source: EtcdGatewayClient
  let client: KeyValueClient

  /// - Parameter raised: The revision to which the import raises the destination's.
  /// - Returns: The keys that only the destination has, and that were not imported.
  func run(at revision: UInt64, raisingTo raised: Revision) async throws -> Set<Bytes> {
    let current = try await client.status().revision
    let oldest = try await client.node().oldestRevision ?? Revision(1)
    var (own, conflicts) = (Set<Bytes>(), EtcdKeyReconciler.KeyCountWithExamples())
    var (creations, hasOldValues) = (Set<Revision>(), false)
    var (items, hasMore) = (ArraySlice<EtcdGatewayClient.KeyValuePair>(), true)
    var (size, differing) = (AdaptivePageSize(), [Pair]())
    for try await present in client.range(RangeQuery(range: .all)) {
      if current < raised, present.modRevision >= oldest {
        hasOldValues = hasOldValues || present.version > 1
        if present.modRevision > oldest { creations.insert(present.modRevision) }
      }
      items = items.drop { $0.key.lexicographicallyPrecedes(present.key) }
      if items.isEmpty, hasMore {
        let page = try await source.page(from: present.key, at: revision, &size)
        (items, hasMore) = (page.items[...], page.more)
      }
      if let item = items.first, item.key == present.key {
        guard item.value != present.value || item.leaseID != present.lease else { continue }
        differing.append((present, item))
        guard differing.count == Limits.copyRequests else { continue }
        for key in try await foreignKeys(of: differing) { conflicts.add(key) }
        differing = []
      } else if !present.looksImported {
        own.insert(Bytes(Array(present.key)))
      }
    }
    for key in try await foreignKeys(of: differing) { conflicts.add(key) }
    guard conflicts.count == 0 else {
      throw Self.rejection(
        "overwrite \(NumberFormat.counted(conflicts.count, "key")) that did not come from this "
          + "etcd: \(conflicts.text)")
    }
    // Nothing is lost if each retained revision has only created a key that still exists.
    let isLossless = !hasOldValues && current.number <= oldest.number + UInt64(creations.count)
    guard current >= raised || isLossless else {
      throw Self.rejection(
        "discard this cluster's history, which has overwritten or deleted values")
    }
    return own
  }

  private static func rejection(_ effect: String) -> CommandFailure {
    CommandFailure(
      "the import would \(effect); check the destination, or pass --overwrite; nothing was changed",
      status: .usage)
  }

  private func foreignKeys(of pairs: [Pair]) async throws -> [Bytes] {
    try await pairs.concurrentMap { try await isCopy($0.present, of: $0.item) ? nil : $0.item.key }
      .compactMap(\.self)
  }

  /// Whether `present` is an earlier state of the source's `item`.
  private func isCopy(_ present: KeyValue, of item: EtcdGatewayClient.KeyValuePair) async throws
    -> Bool
  {
    let copy = (present.createRevision.number, present.version)
    guard present.looksImported, copy < (item.createRevision, item.version) else { return false }
    // Bisect the source's history for that version. If it is compacted, the metadata must suffice.
    var (low, high, isCompacted) = (copy.0, item.revision, false)
    while low < high {
      let middle = low + (high - low) / 2
      do throws(ClientError) {
        let then = try await source.item(item.key, at: middle)
        let version = then?.createRevision == copy.0 ? then?.version ?? .max : .max
        if version == present.version { return then?.value == present.value }
        if version < present.version {
          (low, isCompacted) = (middle + 1, false)
        } else {
          high = middle
        }
      } catch {
        guard error.code == .compacted else { throw error }
        (low, isCompacted) = (middle + 1, true)
      }
    }
    return isCompacted
  }
}

extension KeyValue {
  /// An imported key keeps the source's create revision, which is at least `Limits.revisionGap`
  /// below its modification revision in the destination.
  var looksImported: Bool { modRevision.number >= createRevision.number + Limits.revisionGap }
}
