/// Limits on stored data, shared by every protocol and tool so that data accepted by one can be
/// read and rewritten by the others.
///
/// The limits are checked before a command enters the log, never when it is applied, so they can
/// change without a new feature level.
package enum SizeLimits {
  /// Maximum key size. Keys appear in URLs, cursors and tree nodes; 4 KiB fits the longest file
  /// path.
  package static let keyBytes = 4 << 10
  /// Maximum size of a range's start or end key. It is one byte more than a key, because clients
  /// paginate by appending a zero byte to the last key.
  package static let boundBytes = keyBytes + 1
  /// Maximum value size. This is etcd's default limit for a whole request, so any value imported
  /// from etcd fits.
  package static let valueBytes = 1536 << 10
  /// Maximum number of comparisons and operations in a transaction; etcd's default.
  package static let transactionOperations = 128
}
