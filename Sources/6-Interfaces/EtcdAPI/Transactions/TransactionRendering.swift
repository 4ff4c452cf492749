internal import ClientProtocol

/// Encodes the result of a transaction. Each response in it names the revision that the store
/// had after that step.
struct TransactionRendering {
  private let after: Revision
  private let before: Revision
  private var hasWritten = false

  init(_ revision: Revision, _ outcome: TransactionResult) {
    after = revision
    before = outcome.wrote ? Revision(revision.number - 1) : revision
  }

  private var revision: Revision { hasWritten ? after : before }

  mutating func write(_ outcome: TransactionResult, to writer: inout FieldWriter) {
    writer.write(2, outcome.succeeded)
    for result in outcome.steps { writer.write(3) { self.write(result, to: &$0) } }
  }

  private mutating func write(
    _ result: TransactionResult.StepResult, to writer: inout FieldWriter
  ) {
    switch result {
    case .range(let range):
      writer.write(1) {
        $0.write(revision: revision)
        $0.write(range)
      }
    case .put(let previous):
      hasWritten = true
      writer.write(2) {
        $0.write(revision: revision)
        if let previous { $0.write(2, previous) }
      }
    case .deleted(let count, let previous):
      if count > 0 { hasWritten = true }
      writer.write(3) {
        $0.write(revision: revision)
        $0.write(2, count)
        for item in previous { $0.write(3, item) }
      }
    case .transaction(let inner):
      writer.write(4) {
        $0.write(revision: nil)
        self.write(inner, to: &$0)
      }
    }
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
