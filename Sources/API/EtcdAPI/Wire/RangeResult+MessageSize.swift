internal import ClientProtocol

// Size estimates, with which a response is usually encoded in one allocation and without moving
// its values. A wrong estimate costs only time.
extension RangeResult {
  var estimatedMessageSize: Int { items.estimatedMessageSize }
}

extension TransactionResult {
  var estimatedMessageSize: Int { steps.reduce(0) { $0 + $1.estimatedMessageSize } }
}

extension TransactionResult.StepResult {
  var estimatedMessageSize: Int {
    switch self {
    case .range(let range): range.estimatedMessageSize
    case .put(let previous): framingBytes + (previous?.fieldSize(withValue: true) ?? 0)
    case .deleted(_, let previous): previous.estimatedMessageSize
    case .transaction(let nested): framingBytes + nested.estimatedMessageSize
    }
  }
}

extension [KeyValue] {
  fileprivate var estimatedMessageSize: Int {
    reduce(framingBytes) { $0 + $1.fieldSize(withValue: true) }
  }
}

/// The typical size of an operation's tags, lengths, revision and count.
private let framingBytes = 16
