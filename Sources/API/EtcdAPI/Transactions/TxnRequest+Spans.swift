extension TxnRequest {
  /// As in etcd: all of its operations are serializable ranges. One without any only compares, and
  /// is linearizable here.
  var isSerializable: Bool {
    func isSerializable(_ step: Step) -> Bool {
      if case .range(let range) = step { range.isSerializable } else { false }
    }
    return !(success.isEmpty && failure.isEmpty) && success.allSatisfy(isSerializable)
      && failure.allSatisfy(isSerializable)
  }

  /// The keys whose previous values an operation of either branch asks for.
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

  /// The same, if it asks for their previous values.
  var previousSpan: KeySpan? {
    switch self {
    case .put(let put): put.wantsPrevious ? writtenSpan : nil
    case .delete(let delete): delete.wantsPrevious ? writtenSpan : nil
    case .none, .range, .transaction: nil
    }
  }
}
