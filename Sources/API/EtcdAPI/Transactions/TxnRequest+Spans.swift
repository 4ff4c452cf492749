extension TxnRequest {
  /// Whether all operations are serializable range reads, as in etcd. A transaction with only
  /// comparisons is treated as linearizable.
  var isSerializable: Bool {
    func isSerializable(_ step: Step) -> Bool {
      if case .range(let range) = step { range.isSerializable } else { false }
    }
    return !(success.isEmpty && failure.isEmpty) && success.allSatisfy(isSerializable)
      && failure.allSatisfy(isSerializable)
  }

  /// The keys for which an operation in either branch sets `prev_kv`.
  var previousSpans: [KeySpan] {
    (success + failure).flatMap { step -> [KeySpan] in
      if case .transaction(let nested) = step { return nested.previousSpans }
      return step.previousSpan.map { [$0] } ?? []
    }
  }
}

extension TxnRequest.Step {
  /// The keys that a put or a delete writes.
  var writtenSpan: KeySpan? {
    switch self {
    case .put(let put): KeySpan(key: put.key)
    case .delete(let delete): delete.span
    case .none, .range, .transaction: nil
    }
  }

  /// The written keys, if the operation sets `prev_kv`.
  var previousSpan: KeySpan? {
    switch self {
    case .put(let put): put.wantsPrevious ? writtenSpan : nil
    case .delete(let delete): delete.wantsPrevious ? writtenSpan : nil
    case .none, .range, .transaction: nil
    }
  }
}
