internal import ClientProtocol

/// The result of a transaction, as etcd would return it.
struct TransactionResponse {
  var result: TransactionResult
  let revision: Revision
  let header: Header
  /// Ranges and previous values that were read afterwards, and replace those of `result`. By the
  /// position of their operation, with nested transactions flattened.
  var selections: [Int: KeySelection] = [:]

  /// A `TxnResponse`.
  var message: FieldWriter {
    var writer = FieldWriter(capacity: 128)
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
    _ outcome: TransactionResult, _ progress: inout Progress, to writer: inout FieldWriter
  ) {
    writer.write(2, outcome.succeeded)
    for step in outcome.steps { writer.write(3) { write(step, &progress, to: &$0) } }
  }

  private func write(
    _ step: TransactionResult.StepResult, _ progress: inout Progress, to writer: inout FieldWriter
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
  /// Whether it took a revision.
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
