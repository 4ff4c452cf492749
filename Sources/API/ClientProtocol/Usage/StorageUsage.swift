public import BinaryCodec

/// What the keys directly below a prefix take up, largest first.
public struct StorageUsage: Hashable, Sendable {
  /// The keys that begin with one segment, up to and including a slash. Keys without a further
  /// slash are listed under the prefix that was asked for.
  public struct Prefix: Hashable, Sendable {
    public var prefix: Bytes
    public var keys: UInt64
    /// The size of the current keys and values.
    public var bytes: UInt64
    /// The size of earlier versions and deleted keys, which compaction frees.
    public var historyBytes: UInt64

    public init(_ prefix: Bytes, keys: UInt64 = 0, bytes: UInt64 = 0, historyBytes: UInt64 = 0) {
      (self.prefix, self.keys, self.bytes, self.historyBytes) = (prefix, keys, bytes, historyBytes)
    }
  }

  public var prefixes: [Prefix]
  /// The sum over all prefixes, including those that are not listed. It is always exact.
  public var total: Prefix
  /// Whether there were too many prefixes to track, so that their figures may be too low.
  public var isApproximate: Bool

  public init(prefixes: [Prefix], total: Prefix, isApproximate: Bool) {
    (self.prefixes, self.total, self.isApproximate) = (prefixes, total, isApproximate)
  }
}
