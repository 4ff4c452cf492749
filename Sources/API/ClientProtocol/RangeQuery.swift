public import BinaryCodec

/// Reads the keys of a range, at the newest or at an older revision.
public struct RangeQuery: Hashable, Sendable {
  /// The key order of the results.
  public enum Order: UInt8, Hashable, Sendable { case ascending = 0, descending = 1 }
  /// Whether a range read returns keys and values, only keys, or only a count.
  public enum Content: UInt8, Hashable, Sendable {
    case keysAndValues = 0
    /// Items without their values.
    case keysOnly = 1
    /// No items, only their number.
    case countOnly = 2
  }

  /// Which keys of the range a read returns.
  package enum Selection: Hashable, Sendable {
    case all
    /// The current key with the lowest create revision, and the first in key order among equals.
    case oldest
    /// Like `oldest`, but ignores keys that have a slash after the range's prefix.
    case oldestDirectChild
  }

  public var range: KeyRange
  /// The revision to read, or nil for the latest.
  public var revision: Revision?
  public var order: Order
  public var content: Content
  /// Only for plain reads of the latest revision. Not encoded, because reads are never forwarded.
  package var selection = Selection.all
  /// Whether the store declines the read if it needs a scan or exceeds `maxBytes`. The result then
  /// has `more` set and no items, and the caller reads from a `StoreView` instead. Not encoded.
  package var declinesExpensiveRead = false
  /// The maximum number of items, or nil for no client-specified limit.
  public var limit: UInt32?
  /// The maximum total size of a page's keys and values, or nil for no client-specified limit. The
  /// first item is returned even if it is larger.
  public var maxBytes: UInt32?
  /// The last key of the previous page. The read continues after it, in `order`.
  public var after: Bytes?

  public init(
    range: KeyRange, revision: Revision? = nil, order: Order = .ascending,
    content: Content = .keysAndValues, limit: UInt32? = nil, maxBytes: UInt32? = nil,
    after: Bytes? = nil
  ) {
    self.range = range
    self.revision = revision
    self.order = order
    self.content = content
    self.limit = limit
    self.maxBytes = maxBytes
    self.after = after
  }
}

/// One page of the results of a range read.
public struct RangeResult: Hashable, Sendable {
  public let items: [KeyValue]
  /// The number of keys in the whole range at the read revision, regardless of `RangeQuery.after`.
  /// When an older revision is read, only the first page counts the keys, and later pages report 0.
  public let count: UInt64
  /// Whether more items follow this page.
  public let more: Bool
  /// The revision that was read.
  public let readRevision: Revision

  public init(items: [KeyValue], count: UInt64, more: Bool, readRevision: Revision) {
    self.items = items
    self.count = count
    self.more = more
    self.readRevision = readRevision
  }
}
