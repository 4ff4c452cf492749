internal import ClientProtocol

/// A write or a deletion of one key, found in the state.
///
/// Unchecked, but true: a record never changes but for its link, and that is followed only through
/// the view that it came from.
struct Change: @unchecked Sendable {
  enum Kind {
    case put
    /// Told by a tombstone.
    case delete
    /// One of many that went at once: the record is what the key was.
    case cut
  }

  let revision: UInt64
  /// See `RecordInfo.order`; 0 for a watch in key order.
  let order: UInt16
  let record: Record
  let kind: Kind

  func precedes(_ other: Change) -> Bool {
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
    case .cut:
      return KeyEvent(
        .delete(key: Array(record.key)[...]), previous: withPrevious ? KeyValue(record) : nil)
    }
  }
}
