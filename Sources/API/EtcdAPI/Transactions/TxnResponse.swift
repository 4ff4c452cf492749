internal import ClientProtocol

/// The result of a transaction, as etcd would return it.
struct TxnResponse {
  var result: TransactionResult
  let revision: Revision
  let header: EtcdResponseHeader
  /// Ranges and previous values that were read afterward and replace those in `result`. Keyed by
  /// operation index, with nested transactions flattened.
  var selections: [Int: KeySelection] = [:]

  /// The response encoded as an `etcdserverpb.TxnResponse`.
  var message: ProtobufWriter {
    var writer = ProtobufWriter(capacity: 128)
    writer.write(header)
    var progress = Progress(revision: result.wrote ? Revision(revision.number - 1) : revision)
    write(result, &progress, to: &writer)
    return writer
  }

  private struct Progress {
    /// Each response names the revision that the store had after its operation.
    var revision: Revision
    var position = 0
  }

  private func write(
    _ outcome: TransactionResult, _ progress: inout Progress, to writer: inout ProtobufWriter
  ) {
    writer.write(2, outcome.succeeded)
    for step in outcome.steps { writer.write(3) { write(step, &progress, to: &$0) } }
  }

  private func write(
    _ step: TransactionResult.StepResult, _ progress: inout Progress,
    to writer: inout ProtobufWriter
  ) {
    let selection = selections.isEmpty ? nil : selections[progress.position]
    switch step {
    case .range(let range):
      writer.write(1) {
        $0.write(revision: progress.revision)
        if let selection { $0.write(selection) } else { $0.write(range) }
      }
    case .put(let previous):
      progress.revision = revision
      writer.write(2) {
        $0.write(revision: revision)
        if let selection { $0.splice(2, selection) } else if let previous { $0.write(2, previous) }
      }
    case .deleted(let count, let previous):
      if count > 0 { progress.revision = revision }
      writer.write(3) {
        $0.write(revision: progress.revision)
        $0.write(2, count)
        if let selection { $0.splice(3, selection) }
        for item in previous { $0.write(3, item) }
      }
    case .transaction(let nested):
      return writer.write(4) {
        $0.write(revision: nil)
        write(nested, &progress, to: &$0)
      }
    }
    progress.position += 1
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
