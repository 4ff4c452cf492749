internal import ClientProtocol

/// The bounds of this module.
enum Limits {
  /// Bytes of one line of `load`: the longest key and value as `export` prints them, every byte
  /// escaped as `\u00HH`, and room for other members.
  static let lineBytes = 6 * (SizeLimits.keyBytes + SizeLimits.valueBytes) + (64 << 10)
  /// Bytes of keys and values that `load` has in flight: a quarter of what a node holds for all
  /// its clients.
  static let loadBytes = 16 << 20
  /// Bytes of keys and values in one transaction of several writes: as base64, a third of a node's
  /// `body_bytes`.
  static let batchBytes = 1 << 20
  /// Keys of the first page that is read from an etcd: eight of the largest values, as base64, are
  /// half of the longest response that the client reads.
  static let firstPageKeys = 8
  /// Keys of a later page at most, and the bytes that it aims at.
  static let pageKeys = 500
  static let pageBytes = 4 << 20
  /// Bytes of a key that an error message shows.
  static let shownKeyBytes = 100
  /// Rows of a table that are looked at to find out what separates its cells: a few decide, and the
  /// rest costs a millisecond.
  static let rowsOfPreview = 200
  /// Keys of a lease that an import looks up in its source, one request each, to recognise it.
  static let comparedLeaseKeys = 100
}
