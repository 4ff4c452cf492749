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
    (try? Command(decoding: command))?.operation.addsData ?? false
  }
}
