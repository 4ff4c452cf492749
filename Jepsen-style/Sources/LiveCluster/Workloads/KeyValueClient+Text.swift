internal import ClientProtocol
internal import Histories
internal import KeyValueClient

extension KeyValueClient {
  /// Returns the key's value as a string, or nil if the key does not exist.
  func text(_ key: String) async throws(ClientError) -> String? {
    try await get(Array(key.utf8)[...]).map { String(decoding: $0.value, as: UTF8.self) }
  }

  /// Returns the key's value as a string and its modification revision, or nil and 0 if the key
  /// does not exist.
  func versioned(_ key: String) async throws(ClientError) -> (text: String?, revision: Revision) {
    let found = try await get(Array(key.utf8)[...])
    return (found?.text, found?.modRevision ?? Revision(0))
  }

  /// Writes a key. If `revision` is given, it must match the key's modification revision.
  func write(
    _ key: String, _ text: String, if revision: Revision? = nil
  ) async throws(ClientError) {
    let condition = revision.map { $0 == Revision(0) ? PutCondition.absent : .modRevision($0) }
    try await put(Array(key.utf8)[...], Array(text.utf8)[...], if: condition)
  }

  /// Writes a key if its modification revision matches, and returns whether it did.
  func compareAndSet(
    _ key: String, _ text: String, if revision: Revision
  ) async throws(ClientError) -> Bool {
    do throws(ClientError) {
      try await write(key, text, if: revision)
      return true
    } catch {
      guard error.code == .compareFailed else { throw error }
      return false
    }
  }
}

extension KeyValue {
  var text: String { String(decoding: value, as: UTF8.self) }
}

extension HistoryValue {
  /// Parses `text` as an integer, or produces null.
  init(number text: String?) {
    self = text.flatMap { Int64($0) }.map { .integer($0) } ?? .null
  }
}
