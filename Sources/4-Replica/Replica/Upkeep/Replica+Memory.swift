internal import BinaryCodec
internal import ClientProtocol
internal import KeyValueStore
internal import RaftTypes

// A leader that is short of memory takes in nothing more, until there is less of it.
extension Replica {
  var memoryFull: ClientError {
    // The first level's programs do not know that code.
    ClientError(
      store.level > .first ? .memoryFull : .diskFull,
      "the leader has reached its memory.limit: delete keys, forget the history that holds them "
        + "(kvctl compact --keep 1), or raise the limit; reads and deletions go on",
      outcome: .notApplied, retryable: false)
  }

  /// Whether a command may add to what the store holds. What cannot be read is refused by the
  /// store.
  static func putsKeys(_ command: Bytes) -> Bool {
    guard let command = try? Command(decoding: command) else { return false }
    return switch command.operation {
    case .put, .putFor, .add: true
    case .transaction(let transaction): putsKeys(transaction)
    case .delete, .compact, .raiseRevision, .session, .lease, .settle, .release, .service, .rights:
      false
    }
  }

  private static func putsKeys(_ transaction: Transaction) -> Bool {
    (transaction.success + transaction.failure).contains { step in
      switch step {
      case .put: true
      case .transaction(let inner): putsKeys(inner)
      case .delete, .range: false
      }
    }
  }
}
