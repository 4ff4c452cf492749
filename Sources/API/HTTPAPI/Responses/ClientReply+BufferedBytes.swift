internal import ClientProtocol

extension ClientReply {
  /// The reply's approximate memory use: its keys and values, plus a per-item overhead.
  var bufferedBytes: Int {
    switch body {
    case .range(let page): page.bufferedBytes
    case .written(let result): result.bufferedBytes
    case .changes(let revisions):
      revisions.reduce(0) { sum, revision in
        revision.events.reduce(sum) { sum, event in
          let item =
            if case .put(let item) = event.kind { item.bufferedBytes } else { event.key.count }
          return sum + item + (event.previous?.bufferedBytes ?? 0) + KeyValue.overhead
        }
      }
    case .found(.keys(let found)): found.bufferedBytes
    case .found(.history(let page)):
      page.entries.reduce(KeyValue.overhead) { $0 + $1.item.bufferedBytes }
    case .found(.lease(let lease, _)): lease.bufferedBytes
    case .failed, .transferred, .snapshotTaken, .status, .membership, .levelRaised, .watching,
      .progress, .found, .services:
      KeyValue.overhead
    }
  }
}

extension RangeResult {
  var bufferedBytes: Int { items.reduce(KeyValue.overhead) { $0 + $1.bufferedBytes } }
}

extension CommandResult {
  fileprivate var bufferedBytes: Int {
    switch outcome {
    case .put(let previous): KeyValue.overhead + (previous?.bufferedBytes ?? 0)
    case .deleted(_, let previous): previous.reduce(KeyValue.overhead) { $0 + $1.bufferedBytes }
    case .transaction(let transaction): transaction.bufferedBytes
    case .compacted, .session, .refused, .added, .settled, .serviceChanged, .authChanged,
      .quotaChanged:
      KeyValue.overhead
    case .renewed(let ttls): KeyValue.overhead + 8 * ttls.count
    case .lease(let lease): lease.bufferedBytes
    }
  }
}

extension LeaseView {
  fileprivate var bufferedBytes: Int { keys.reduce(KeyValue.overhead) { $0 + $1.count + 16 } }
}

extension TransactionResult {
  fileprivate var bufferedBytes: Int {
    steps.reduce(KeyValue.overhead) { sum, step in
      switch step {
      case .put(let previous): sum + (previous?.bufferedBytes ?? 0) + KeyValue.overhead
      case .deleted(_, let previous): previous.reduce(sum) { $0 + $1.bufferedBytes }
      case .range(let page): sum + page.bufferedBytes
      case .transaction(let inner): sum + inner.bufferedBytes
      }
    }
  }
}

extension KeyValue {
  /// The estimated memory use of an item, excluding its key and value.
  static let overhead = 128

  fileprivate var bufferedBytes: Int { key.count + value.count + Self.overhead }
}
