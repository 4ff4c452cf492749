package import AdminSupport
package import BinaryCodec
package import ClientProtocol
package import KeyValueClient
internal import RaftTypes

/// Restores a key range to an earlier state by comparing the old and current keys in order and
/// undoing each difference.
package struct KeyRangeReverter {
  private let client: KeyValueClient
  private let isDryRun: Bool
  package private(set) var restored = 0
  package private(set) var deleted = 0
  package private(set) var leased = 0
  /// The number of keys skipped for exceeding `SizeLimits`. In release 0.2.0, the etcd lock and
  /// election APIs could create such keys.
  private var skipped = 0
  private var batch = WriteBatch()
  private let monitor: any ProgressMonitor

  /// - Parameter isDryRun: writes nothing, and passes the changes to `preview` instead.
  package init(
    _ client: KeyValueClient, isDryRun: Bool, monitor: any ProgressMonitor
  ) {
    self.client = client
    self.isDryRun = isDryRun
    self.monitor = monitor
  }

  /// Reverts the keys in `range`.
  /// - Parameters:
  ///   - before: returns the old keys in order, then nil.
  ///   - preview: gets each change of a dry run: the key, and whether it would be deleted.
  package mutating func run(
    _ range: KeyRange, to before: () async throws -> KeyValue?,
    preview: (_ key: Bytes, _ isDeletion: Bool) throws -> Void
  ) async throws {
    do { try await revert(range, to: before, preview: preview) } catch let error as ClientError {
      if restored + deleted > 0 {
        monitor.warn("only partly done: \(summary); correct the error, and repeat the command")
      }
      throw error
    }
  }

  private mutating func revert(
    _ range: KeyRange, to before: () async throws -> KeyValue?,
    preview: (Bytes, Bool) throws -> Void
  ) async throws {
    let hasKeys = try await client.range(RangeQuery(range: range)).pair(with: before) {
      key, oldItem, item in
      guard !monitor.isInterrupted else {
        throw CommandFailure("interrupted: \(summary); repeat the command for the rest")
      }
      guard oldItem?.value != item?.value else { return }
      // Skip keys that had or have a lease, such as locks. Restoring an old lock key would create a
      // lock that never expires, and reverting a current one would take the lock from its holder.
      guard oldItem?.lease == nil, item?.lease == nil else {
        leased += 1
        return
      }
      try await undo(key, item, oldItem, preview)
    }
    guard hasKeys || range == .all else {
      let kind = range.end == .single ? "name" : "prefix"
      throw CommandFailure(
        "no key has the \(kind) \(EscapedText.string(range.start)), then or now; "
          + "nothing was changed",
        status: .negative)
    }
    try await write()
    guard leased == 0 || range.end != .single else {
      throw CommandFailure(
        "\(EscapedText.string(range.start)) has or had a lease, and may be a lock; nothing was "
          + "changed; to write an old value anyway, find it with kvctl history and use kvctl put")
    }
    if isDryRun, leased > 0 {
      monitor.warn("would skip \(NumberFormat.counted(leased, "key")) attached to a lease")
    }
    guard skipped > 0, !isDryRun else { return }
    throw CommandFailure(
      "\(summary), but skipped \(NumberFormat.counted(skipped, "key")) over the size limits")
  }

  /// A message with the numbers of restored, deleted and skipped keys.
  package var summary: String {
    "restored \(NumberFormat.counted(restored, "key")) and deleted \(NumberFormat.grouped(deleted))"
      + (leased > 0 ? " (skipped \(NumberFormat.counted(leased, "key")) attached to a lease)" : "")
  }

  private mutating func undo(
    _ key: Bytes, _ item: KeyValue?, _ oldItem: KeyValue?, _ preview: (Bytes, Bool) throws -> Void
  ) async throws {
    let next = WriteBatch.KeyWrite(
      key: key, value: oldItem?.value, expectedRevision: item?.modRevision ?? Revision(0))
    if let rejection = next.sizeViolation() {
      skipped += 1
      return monitor.warn("skipped \(rejection)")
    }
    guard !isDryRun else { return try preview(key, oldItem == nil) }
    if !batch.hasRoom(for: next) { try await write() }
    batch.append(next)
  }

  private mutating func write() async throws {
    guard !batch.isEmpty else { return }
    let transaction = batch.transaction
    // The transaction is not retried if its outcome is unknown. If the first attempt was applied,
    // the retry would fail its revision comparisons.
    guard try await client.transact(transaction).result.succeeded else {
      throw CommandFailure(
        "another client is writing these keys: \(restored + deleted) keys were reverted; "
          + "repeat the command for the rest", status: .negative)
    }
    for step in transaction.success {
      if case .put = step { restored += 1 } else { deleted += 1 }
    }
    batch = WriteBatch()
  }
}
