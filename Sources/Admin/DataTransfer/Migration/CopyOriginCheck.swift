internal import AdminSupport
internal import BinaryCodec
internal import ClientProtocol
internal import KeyValueClient
internal import RaftTypes

/// Checks, before anything is written, that a copy would overwrite only previously imported data.
///
/// An import leaves no marker. But an imported key keeps its create revision and version from the
/// source, so the source's history shows whether the key came from there. An exported key keeps
/// neither, so in etcd every key that differs counts as etcd's own.
struct CopyOriginCheck {
  private typealias Item = EtcdGatewayClient.KeyValuePair
  private typealias Pair = (present: Item, item: Item)

  let source: EtcdGatewayClient
  let destination: CopyDestination

  /// - Parameter raised: The revision to which an import raises the destination's.
  /// - Returns: The keys that only the destination has, and that were not imported.
  func run(at revision: UInt64, raisingTo raised: UInt64) async throws -> Set<Bytes> {
    let current = try await destination.api.revision()
    let oldest = try await destination.quoin?.node().oldestRevision?.number ?? 1
    let discardsHistory = !destination.isEtcd && current < raised
    var (own, conflicts) = (Set<Bytes>(), EtcdKeyReconciler.KeyCountWithExamples())
    var (creations, hasOldValues) = (Set<UInt64>(), false)
    var (items, hasMore) = (ArraySlice<Item>(), true)
    var (size, differing) = (AdaptivePageSize(), [Pair]())
    var cursor = KeyCursor(destination.api, from: [0])
    while let present = try await cursor.next() {
      if discardsHistory, present.revision >= oldest {
        hasOldValues = hasOldValues || present.version > 1
        if present.revision > oldest { creations.insert(present.revision) }
      }
      items = items.drop { $0.key.lexicographicallyPrecedes(present.key) }
      if items.isEmpty, hasMore {
        let page = try await source.page(
          from: present.key.prefix(SizeLimits.boundBytes), at: revision, &size)
        (items, hasMore) = (page.items[...], page.more)
      }
      if let item = items.first, item.key == present.key {
        guard item.value != present.value || item.lease != present.lease else { continue }
        differing.append((present, item))
        guard differing.count == Limits.copyRequests else { continue }
        for key in try await foreignKeys(of: differing) { conflicts.add(key) }
        differing = []
      } else if !destination.looksImported(present) {
        own.insert(present.key)
      }
    }
    for key in try await foreignKeys(of: differing) { conflicts.add(key) }
    guard conflicts.count == 0 else {
      let origin = destination.isEtcd ? "etcd has with other data" : "did not come from this etcd"
      throw rejection(
        "overwrite \(NumberFormat.counted(conflicts.count, "key")) that \(origin): "
          + conflicts.text
      )
    }
    // Nothing is lost if each retained revision has only created a key that still exists.
    let isLossless = !hasOldValues && current <= oldest + UInt64(creations.count)
    guard !discardsHistory || isLossless else {
      throw rejection("discard this cluster's history, which has overwritten or deleted values")
    }
    return own
  }

  private func rejection(_ effect: String) -> CommandFailure {
    let option = destination.isEtcd ? "--overwrite (--prune, over an earlier copy)" : "--overwrite"
    return CommandFailure(
      "the \(destination.command) would \(effect); check the destination, or pass \(option); "
        + "nothing was changed", status: .usage)
  }

  private func foreignKeys(of pairs: [Pair]) async throws -> [Bytes] {
    try await pairs.concurrentMap { try await isCopy($0.present, of: $0.item) ? nil : $0.item.key }
      .compactMap(\.self)
  }

  /// Whether `present` is an earlier state of the source's `item`.
  private func isCopy(_ present: Item, of item: Item) async throws -> Bool {
    let copy = (present.createRevision, present.version)
    guard destination.looksImported(present), copy < (item.createRevision, item.version) else {
      return false
    }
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
