internal import BinaryCodec
internal import ClientProtocol
internal import KeyValueClient
internal import RaftTypes

/// Goes through the keys of then and of now side by side, and undoes each difference.
struct Reversion {
  private let client: KeyValueClient
  private let isRehearsal: Bool
  private var restored = 0
  private var deleted = 0
  private var leased = 0
  /// Keys beyond `SizeLimits`, which release 0.2.0 let etcd's lock and election calls create.
  private var skipped = 0
  private var batch = WriteBatch()
  private var printer = Printer()

  /// - Parameter isRehearsal: only prints what would be done.
  init(_ client: KeyValueClient, isRehearsal: Bool) {
    self.client = client
    self.isRehearsal = isRehearsal
  }

  /// - Parameter before: the keys of then, one after the other.
  mutating func run(_ range: KeyRange, to before: () async throws -> KeyValue?) async throws {
    var now = client.range(RangeQuery(range: range)).makeAsyncIterator()
    var (old, new) = (try await before(), try await now.next())
    while let key = [old?.key, new?.key].compactMap(\.self).min(by: {
      $0.lexicographicallyPrecedes($1)
    }) {
      let was = old?.key == key ? old : nil
      let item = new?.key == key ? new : nil
      if was != nil { old = try await before() }
      if item != nil { new = try await now.next() }
      guard was?.value != item?.value else { continue }
      // A lock of then would be held for ever, and one of now be taken from its holder.
      guard was?.lease == nil, item?.lease == nil else {
        leased += 1
        continue
      }
      try await undo(key, item, was)
    }
    try await write()
    try printer.flush()
    guard skipped > 0, !isRehearsal else { return }
    throw CommandFailure(
      "\(summary), but skipped \(Figures.counted(skipped, "key")) beyond the size limits")
  }

  /// What was done.
  var summary: String {
    "put back \(Figures.counted(restored, "key")) and deleted \(Figures.grouped(deleted))"
      + (leased > 0 ? " (left out: \(Figures.counted(leased, "key")) with a lease)" : "")
  }

  private mutating func undo(_ key: Bytes, _ item: KeyValue?, _ was: KeyValue?) async throws {
    let next = WriteBatch.Write(
      key: key, value: was?.value, expected: item?.modRevision ?? Revision(0))
    if let rejection = next.rejection {
      skipped += 1
      return Terminal.complain("skipped \(rejection)")
    }
    guard !isRehearsal else {
      return try printer.line("\(was == nil ? "delete" : "put")\t\(EscapedText.string(key))")
    }
    if !batch.hasRoom(for: next) { try await write() }
    batch.append(next)
  }

  private mutating func write() async throws {
    guard !batch.isEmpty else { return }
    let transaction = batch.transaction
    // Done twice it would fail: the keys have changed then.
    guard try await client.transact(transaction).result.succeeded else {
      throw CommandFailure(
        "somebody writes to these keys meanwhile: \(restored + deleted) are reverted; repeat this "
          + "for the others", status: .negative)
    }
    for step in transaction.success {
      if case .put = step { restored += 1 } else { deleted += 1 }
    }
    batch = WriteBatch()
  }
}
