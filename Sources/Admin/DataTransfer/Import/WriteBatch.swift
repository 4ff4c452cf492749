internal import AdminSupport
internal import BinaryCodec
internal import ClientProtocol

/// Collects puts and deletions of single keys into a transaction that a node accepts: bounded by
/// operations and by bytes, and with each key once.
struct WriteBatch {
  /// A put or deletion of one key.
  struct Write {
    let key: Bytes
    /// The new value, or nil to delete the key.
    let value: Bytes?
    var lease: LeaseID?
    var origin: KeyOrigin?
    /// The required modification revision: 0 if the key must not exist, or nil for an unconditional
    /// write.
    var expected: Revision?

    fileprivate var operations: Int { expected == nil ? 1 : 2 }
    fileprivate var bytes: Int { operations * key.count + (value?.count ?? 0) }

    /// Returns an error message naming the key if the write exceeds `SizeLimits`, or nil otherwise.
    func rejection() -> String? {
      do throws(ClientError) {
        try SizeLimits.check(key: key, value: value ?? [])
        return nil
      } catch {
        return "\(Self.quoted(key)): \(error.message)"
      }
    }

    /// Escapes, truncates and quotes a key for a message.
    static func quoted(_ key: Bytes) -> String {
      let name = EscapedText.string(key.prefix(Limits.shownKeyBytes))
      return "'\(name)\(key.count > Limits.shownKeyBytes ? "…" : "")'"
    }
  }

  private(set) var transaction = Transaction(compare: [], success: [], failure: [])
  private var keys: Set<Bytes> = []
  private var bytes = 0

  var isEmpty: Bool { keys.isEmpty }

  /// An empty batch has room for any write.
  func hasRoom(for write: Write) -> Bool {
    let operations = transaction.compare.count + transaction.success.count + write.operations
    return isEmpty
      || operations <= SizeLimits.transactionOperations && bytes + write.bytes <= Limits.batchBytes
        && !keys.contains(write.key)
  }

  mutating func append(_ write: Write) {
    keys.insert(write.key)
    bytes += write.bytes
    if let expected = write.expected {
      transaction.compare.append(
        Comparison(range: .key(write.key), relation: .equal, target: .modRevision(expected)))
    }
    guard let value = write.value else {
      return transaction.success.append(.delete(Delete(range: .key(write.key))))
    }
    var put = Put(key: write.key, value: value, lease: write.lease)
    put.origin = write.origin
    transaction.success.append(.put(put))
  }
}
