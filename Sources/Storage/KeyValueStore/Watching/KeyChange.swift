internal import ClientProtocol

/// A put or deletion of one key in the store's history.
///
/// `@unchecked Sendable` is safe: a record's only mutable field is the pointer to its previous
/// version. That pointer is read only through the `StoreView` that produced this change.
struct KeyChange: @unchecked Sendable {
  enum Kind {
    case put
    /// A single-key deletion. `record` is its tombstone.
    case delete
    /// Part of a range deletion. `record` is the key's last version.
    case rangeDelete
  }

  let revision: UInt64
  /// The write's position within its transaction, or 0 if the watch orders events by key.
  let order: UInt16
  let record: VersionRecord
  let kind: Kind

  func precedes(_ other: KeyChange) -> Bool {
    guard revision == other.revision else { return revision < other.revision }
    guard order == other.order else { return order < other.order }
    return KeyOrder.compare(record.key, other.record.key) < 0
  }

  func event(in view: StoreView, withPrevious: Bool) -> KeyEvent {
    switch kind {
    case .put:
      let previous = withPrevious ? view.predecessor(of: record) : nil
      return KeyEvent(
        .put(KeyValue(record)),
        previous: previous.flatMap { $0.isTombstone ? nil : KeyValue($0) })
    case .delete:
      let previous = withPrevious ? view.predecessor(of: record) : nil
      return KeyEvent(
        .delete(key: Array(record.key)[...]), previous: previous.map { KeyValue($0) })
    case .rangeDelete:
      return KeyEvent(
        .delete(key: Array(record.key)[...]), previous: withPrevious ? KeyValue(record) : nil)
    }
  }
}
