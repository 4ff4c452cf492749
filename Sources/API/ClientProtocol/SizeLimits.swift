/// The sizes that a client may store, the same for every protocol and every tool: what one of them
/// accepts, the others must be able to read and to write again.
///
/// They are checked before a command enters the log, never when it is applied, so they can change
/// without a new level.
package enum SizeLimits {
  /// Longest key. A key stands in every URL, cursor and tree node; 4 KiB is the longest file path.
  package static let keyBytes = 4 << 10
  /// Longest bound of a range. Clients page by appending a zero byte to the last key.
  package static let boundBytes = keyBytes + 1
  /// Longest value: etcd's default limit for a whole request, so every value of an etcd fits.
  package static let valueBytes = 1536 << 10
  /// Comparisons and operations of a transaction; etcd's default.
  package static let transactionOperations = 128
}
