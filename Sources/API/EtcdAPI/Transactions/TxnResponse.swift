internal import ClientProtocol

/// The result of a transaction, as etcd would return it.
struct TxnResponse {
  var result: TransactionResult
  let revision: Revision
  let header: EtcdResponseHeader
  /// Ranges and previous values that were read afterward and replace those in `result`. Keyed by
  /// operation index, with nested transactions flattened.
  var selections: [Int: RangeReadResult] = [:]

  /// The response encoded as an `etcdserverpb.TxnResponse`.
  var message: ProtobufWriter {
    var writer = ProtobufWriter(capacity: Limits.responseHeaderBytes + result.estimatedMessageSize)
    writer.write(header)
    var cursor = EncodingCursor(revision: result.wrote ? Revision(revision.number - 1) : revision)
    write(result, &cursor, to: &writer)
    return writer
  }

  private struct EncodingCursor {
    /// The store's revision after the operation being encoded, which is reported in that
    /// operation's response header.
    var revision: Revision
    var position = 0
  }

  private func write(
    _ outcome: TransactionResult, _ cursor: inout EncodingCursor, to writer: inout ProtobufWriter
  ) {
    writer.write(2, outcome.succeeded)
    for step in outcome.steps {
      writer.write(3, expectedLength: step.estimatedMessageSize) { write(step, &cursor, to: &$0) }
    }
  }

  private func write(
    _ step: TransactionResult.StepResult, _ cursor: inout EncodingCursor,
    to writer: inout ProtobufWriter
  ) {
    let selection = selections.isEmpty ? nil : selections[cursor.position]
    switch step {
    case .range(let range):
      writer.write(1, expectedLength: range.estimatedMessageSize) {
        $0.write(revision: cursor.revision)
        if let selection { $0.write(selection) } else { $0.write(range) }
      }
    case .put(let previous):
      cursor.revision = revision
      writer.write(2) {
        $0.write(revision: revision)
        if let selection { $0.splice(2, selection) } else if let previous { $0.write(2, previous) }
      }
    case .deleted(let count, let previous):
      if count > 0 { cursor.revision = revision }
      writer.write(3) {
        $0.write(revision: cursor.revision)
        $0.write(2, count)
        if let selection { $0.splice(3, selection) }
        for item in previous { $0.write(3, item) }
      }
    case .transaction(let nested):
      return writer.write(4) {
        $0.write(revision: nil)
        write(nested, &cursor, to: &$0)
      }
    }
    cursor.position += 1
  }
}

extension TransactionResult {
  /// Whether the transaction changed a key, and so created a revision.
  var wrote: Bool {
    steps.contains { step in
      switch step {
      case .put: true
      case .deleted(let count, _): count > 0
      case .range: false
      case .transaction(let inner): inner.wrote
      }
    }
  }
}
