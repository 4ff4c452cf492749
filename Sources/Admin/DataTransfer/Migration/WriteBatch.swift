internal import AdminSupport
internal import BinaryCodec
internal import ClientProtocol

/// Collects single-key puts and deletions into one transaction that stays within the server's
/// operation and size limits and writes each key at most once.
struct WriteBatch {
  /// A put or deletion of one key.
  struct KeyWrite {
    let key: Bytes
    /// The new value, or nil to delete the key.
    let value: Bytes?
    var lease: LeaseID?
    var origin: ImportedKeyMetadata?
    /// The required modification revision: 0 if the key must not exist, or nil for an unconditional
    /// write.
    var expectedRevision: Revision?

    fileprivate var operations: Int { expectedRevision == nil ? 1 : 2 }
    fileprivate var bytes: Int { operations * key.count + (value?.count ?? 0) }

    /// Returns an error message naming the key if the write exceeds `SizeLimits`, or nil otherwise.
    func sizeViolation() -> String? {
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

  /// Returns whether `write` fits within the limits and its key is not yet in the batch. Always
  /// true for an empty batch.
  func hasRoom(for write: KeyWrite) -> Bool {
    let operations = transaction.compare.count + transaction.success.count + write.operations
    return isEmpty
      || operations <= SizeLimits.transactionOperations && bytes + write.bytes <= Limits.batchBytes
        && !keys.contains(write.key)
  }

  mutating func append(_ write: KeyWrite) {
    keys.insert(write.key)
    bytes += write.bytes
    if let expectedRevision = write.expectedRevision {
      transaction.compare.append(
        Comparison(range: .key(write.key), relation: .equal, target: .modRevision(expectedRevision))
      )
    }
    guard let value = write.value else {
      return transaction.success.append(.delete(Delete(range: .key(write.key))))
    }
    var put = Put(key: write.key, value: value, lease: write.lease)
    put.origin = write.origin
    transaction.success.append(.put(put))
  }
}
