internal import AdminSupport
internal import BinaryCodec
internal import ClientProtocol
internal import KeyValueClient

/// Compares all of the source's keys at one revision with the destination's, and writes those that
/// differ. It serves the initial copy, repairs and verification.
struct EtcdKeyReconciler {
  /// Counts keys, and keeps the first few for a message.
  struct KeyCountWithExamples {
    private(set) var count = 0
    private var names: [String] = []

    mutating func add(_ key: Bytes) {
      count += 1
      if names.count < Limits.shownKeys { names.append(WriteBatch.KeyWrite.quoted(key)) }
    }

    var text: String { names.joined(separator: ", ") + (count > names.count ? ", …" : "") }
  }

  /// The number of source keys that are now up to date in the destination.
  private(set) var copied = 0
  /// The keys that were missing or different in the destination.
  private(set) var different = KeyCountWithExamples()
  /// The keys found in the destination but not in the source. They are deleted if pruning is
  /// enabled.
  private(set) var extra = KeyCountWithExamples()
  /// The number of source keys skipped for exceeding `SizeLimits`.
  private(set) var oversized = 0

  private var lockOrder = LockOrder()
  private let source: EtcdGatewayClient
  private let writer: CopyWriter
  private let revision: UInt64
  private let prunes: Bool
  private let isVerifying: Bool
  private let monitor: any ProgressMonitor

  /// - Parameter isVerifying: the keys were copied before, so few differences are expected.
  init(
    _ source: EtcdGatewayClient, at revision: UInt64, to writer: CopyWriter, prunes: Bool,
    isVerifying: Bool, monitor: any ProgressMonitor
  ) {
    self.source = source
    self.revision = revision
    self.writer = writer
    self.prunes = prunes
    self.isVerifying = isVerifying
    self.monitor = monitor
  }

  /// - Returns: false if `isInterrupted` ended the pass early.
  mutating func run(isInterrupted: () -> Bool) async throws -> Bool {
    defer { monitor.clear() }
    var (start, size): (Bytes, AdaptivePageSize) = ([0], AdaptivePageSize())
    while !isInterrupted() {
      let page = try await source.page(from: start, at: revision, &size)
      let end = page.more ? page.items.last.map { $0.key + [0] } : nil
      try await reconcile(try await differences(page.items, from: start, to: end, size: size))
      guard let end else { return try await reconcileLockQueues(isInterrupted: isInterrupted) }
      start = end
    }
    return false
  }

  /// Writes the keys that were set aside in `lockOrder`.
  private mutating func reconcileLockQueues(isInterrupted: () -> Bool) async throws -> Bool {
    // A key that a verification misses has usually just expired, and keeps no place in its queue.
    let plan = lockOrder.plan(reservingPlaces: !isVerifying)
    copied += plan.unchanged
    try await writer.write(plan.misplaced.map { .delete($0) })
    for first in stride(from: 0, to: plan.writes.count, by: Limits.copyRequests) {
      guard !isInterrupted() else { return false }
      let items = try await plan.writes[first...].prefix(Limits.copyRequests).concurrentMap {
        [source, revision] in try await source.item($0, at: revision)
      }
      try await reconcile(items.compactMap(\.self))
    }
    return true
  }

  /// Returns the items that are missing or different in the destination. Keys that exist only in
  /// the destination are counted, and deleted if pruning is enabled.
  /// - Parameter items: All source keys from `start` up to `end`. A nil `end` means no upper bound.
  private mutating func differences(
    _ items: [EtcdGatewayClient.KeyValuePair], from start: Bytes, to end: Bytes?,
    size: AdaptivePageSize
  ) async throws -> [EtcdGatewayClient.KeyValuePair] {
    // The range bounds come from source keys, which may be longer than the destination accepts.
    // Truncating them selects the same keys, because no destination key is that long.
    let (start, end) = (start.prefix(SizeLimits.boundBytes), end?.prefix(SizeLimits.boundBytes))
    guard start != end else { return items }
    var (rest, differing, deletions) = (
      items[...], [EtcdGatewayClient.KeyValuePair](), [EtcdWatchStream.KeyChangeEvent]()
    )
    var cursor = KeyCursor(writer.destination.api, from: start, to: end, size: size)
    while let present = try await cursor.next() {
      while let item = rest.first, item.key.lexicographicallyPrecedes(present.key) {
        if needsWrite(rest.removeFirst(), nil) { differing.append(item) }
      }
      if let item = rest.first, item.key == present.key {
        // In etcd, only a deletion can raise a key's create revision.
        let isStale = writer.destination.isEtcd && present.createRevision < item.createRevision
        if isStale { deletions.append(.delete(item.key)) }
        if needsWrite(rest.removeFirst(), isStale ? nil : present) { differing.append(item) }
      } else {
        extra.add(present.key)
        if prunes { deletions.append(.delete(present.key)) }
      }
      if deletions.count >= Limits.pendingChanges {
        try await writer.write(deletions)
        deletions = []
      }
    }
    try await writer.write(deletions)
    return differing + rest.filter { needsWrite($0, nil) }
  }

  /// Returns whether to write `item` now. If not, counts it or sets it aside in `lockOrder`.
  private mutating func needsWrite(
    _ item: EtcdGatewayClient.KeyValuePair, _ present: EtcdGatewayClient.KeyValuePair?
  ) -> Bool {
    let matches = present.map { writer.matches(item, $0) } ?? false
    if writer.destination.isEtcd, lockOrder.add(item, copy: present, matches: matches) {
      return false
    }
    if matches { copied += 1 }
    return !matches
  }

  /// Writes the differing items to the destination. Leases cannot be read at a past revision, and a
  /// key's lease may have ended or had its ID reused since `revision`. Such a key may still exist
  /// under another lease, so its current version is read from the source.
  private mutating func reconcile(_ differing: [EtcdGatewayClient.KeyValuePair]) async throws {
    let items = differing.filter { checkSize($0) }
    let ended = try await writer.leases.grantMissing(items.compactMap(\.leaseID))
    let (source, isVerifying) = (source, isVerifying)
    let current = try await items.concurrentMap { item -> EtcdGatewayClient.KeyValuePair? in
      guard let lease = item.leaseID, isVerifying || ended.contains(lease) else { return item }
      return try await source.item(item.key)
    }
    var (changes, unchanged) = ([EtcdWatchStream.KeyChangeEvent](), Set<Bytes>())
    for (item, newest) in zip(items, current) {
      guard let newest else {
        changes.append(.delete(item.key))
        continue
      }
      guard checkSize(newest) else { continue }
      changes.append(.put(newest))
      copied += 1
      if newest.revision == item.revision { unchanged.insert(item.key) }
    }
    let skipped = Set(try await writer.write(changes))
    copied -= skipped.count
    for item in items where unchanged.contains(item.key) || skipped.contains(item.key) {
      different.add(item.key)
    }
    monitor.update(
      share: nil, "\(isVerifying ? "verified " : "")\(NumberFormat.grouped(copied)) keys")
  }

  private mutating func checkSize(_ item: EtcdGatewayClient.KeyValuePair) -> Bool {
    guard let rejection = item.sizeViolation else { return true }
    monitor.warn("skipped \(rejection)")
    oversized += 1
    return false
  }
}
