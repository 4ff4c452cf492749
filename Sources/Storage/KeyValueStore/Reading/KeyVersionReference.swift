internal import BinaryCodec
package import ClientProtocol

/// An 8-byte reference to one version of a key. It stays valid after the store drops that version.
///
/// `@unchecked Sendable` is safe: a record is immutable except for its link to the previous
/// version, which this type never reads.
package struct KeyVersionReference: @unchecked Sendable {
  let record: VersionRecord

  package var keyCount: Int { Int(record.info.keyCount) }
  package var valueCount: Int { Int(record.info.valueCount) }
  package var createRevision: Revision { Revision(record.createRevision) }
  package var modRevision: Revision { Revision(record.info.modRevision) }
  package var version: UInt64 { record.version }
  package var lease: LeaseID? { record.info.hasLease ? LeaseID(record.lease) : nil }
  package var copy: KeyValue { KeyValue(record) }

  /// Calls `body` with the key and the value, which are valid until it returns.
  package func withBytes(_ body: (UnsafeRawBufferPointer, UnsafeRawBufferPointer) -> Void) {
    withExtendedLifetime(record) { body(record.key, record.value) }
  }
}

extension StoreView {
  /// Calls `body` with the keys of a range at a revision, until it returns false.
  /// - Precondition: `checkRevision` accepts the revision.
  package func visit(
    _ range: KeyRange, at past: Revision, order: RangeQuery.Order,
    _ body: (KeyVersionReference) -> Bool
  ) {
    range.withBounds { bounds in
      if past == revision, case .single = range.end {
        _ = live.find(bounds.low).map { body(KeyVersionReference(record: $0)) }
      } else if past == revision, order == .ascending {
        _ = live.allSatisfy(in: bounds) { body(KeyVersionReference(record: $0)) }
      } else {
        var scan = HistoricalRangeIterator(self, bounds, at: past, order: order)
        while let record = scan.next(), body(KeyVersionReference(record: record)) {}
      }
    }
  }

  /// The number of keys in a range at a revision.
  /// - Precondition: `checkRevision` accepts the revision.
  package func count(_ range: KeyRange, at past: Revision) -> Int {
    range.withBounds { past == revision ? live.count(in: $0) : count(in: $0, at: past) }
  }

  /// A hash of the history from the oldest revision through `last`. Unlike `stateHash` it does not
  /// depend on how much of the compacted history is freed. It reads every value.
  /// - Precondition: `checkRevision` accepts the revision.
  package func historyHash(through last: Revision) -> UInt64 {
    var hash: UInt64 = 0
    visit(.all, at: oldestRevision, order: .ascending) { key in
      hash &+= key.record.stateHash
      return true
    }
    let first = index.firstPosition(from: oldestRevision.next.number)
    for position in first..<index.firstPosition(from: last.next.number) {
      hash &+= index[position].stateHash
    }
    for deletion in deletions.since(oldestRevision.number) where deletion.revision <= last.number {
      hash &+= deletion.stateHash
    }
    return hash
  }
}
