public import BinaryCodec

/// A watch event: a put or deletion of one key.
public struct KeyEvent: Hashable, Sendable {
  /// The type of event. A put includes the new key-value pair.
  public enum Kind: Hashable, Sendable {
    case put(KeyValue)
    case delete(key: Bytes)
  }

  public let kind: Kind
  /// The previous key-value pair, if requested and not yet compacted.
  public let previous: KeyValue?

  public init(_ kind: Kind, previous: KeyValue? = nil) {
    self.kind = kind
    self.previous = previous
  }

  public var key: Bytes {
    switch kind {
    case .put(let item): item.key
    case .delete(let key): key
    }
  }

  /// The total size of the event's keys and values, in bytes.
  package var size: Int {
    let previous = previous.map { $0.key.count + $0.value.count } ?? 0
    switch kind {
    case .put(let item): return previous + item.key.count + item.value.count
    case .delete(let key): return previous + key.count
    }
  }
}

/// The events of one revision that match a watch.
public struct RevisionEvents: Hashable, Sendable {
  public let revision: Revision
  /// The events, sorted by key, or in transaction order if `WatchQuery.inOperationOrder` is set.
  public let events: [KeyEvent]
  /// Whether this is a fragment, and more events of the same revision follow.
  public let isPart: Bool

  public init(revision: Revision, events: [KeyEvent], isPart: Bool = false) {
    self.revision = revision
    self.events = events
    self.isPart = isPart
  }

  /// The approximate memory use of the events in bytes, whether encoded or not.
  package var size: Int { events.reduce(0) { $0 + 64 + $1.size } }
}

/// The key range and options of a watch.
public struct WatchQuery: Hashable, Sendable {
  public var range: KeyRange
  /// The first revision to deliver, or nil to deliver only future changes.
  public var from: Revision?
  public var wantsPuts: Bool
  public var wantsDeletes: Bool
  public var wantsPrevious: Bool
  /// The interval between progress notifications on an idle watch, in milliseconds.
  public var progress: UInt32?
  /// Whether a transaction's events are delivered in operation order instead of key order. Not
  /// encoded, because watches are never forwarded.
  package var inOperationOrder = false

  public init(
    range: KeyRange, from: Revision? = nil, wantsPuts: Bool = true, wantsDeletes: Bool = true,
    wantsPrevious: Bool = false, progress: UInt32? = nil
  ) {
    self.range = range
    self.from = from
    self.wantsPuts = wantsPuts
    self.wantsDeletes = wantsDeletes
    self.wantsPrevious = wantsPrevious
    self.progress = progress
  }
}
