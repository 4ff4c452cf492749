public import BinaryCodec

/// Something that happened to a key.
public struct KeyEvent: Hashable, Sendable {
  /// What happened, with the key as it is since then.
  public enum Kind: Hashable, Sendable {
    case put(KeyValue)
    case delete(key: Bytes)
  }

  public let kind: Kind
  /// The key as it was before, if that was asked for, and is still known.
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

  /// Bytes of its keys and values.
  package var size: Int {
    let previous = previous.map { $0.key.count + $0.value.count } ?? 0
    switch kind {
    case .put(let item): return previous + item.key.count + item.value.count
    case .delete(let key): return previous + key.count
    }
  }
}

/// What one revision did to the keys that are watched.
public struct RevisionEvents: Hashable, Sendable {
  public let revision: Revision
  /// Ascending by key, unless the watch asks for operation order.
  public let events: [KeyEvent]
  /// More of this revision follows.
  public let isPart: Bool

  public init(revision: Revision, events: [KeyEvent], isPart: Bool = false) {
    self.revision = revision
    self.events = events
    self.isPart = isPart
  }

  /// About the memory that its events take, encoded or not.
  package var size: Int { events.reduce(0) { $0 + 64 + $1.size } }
}

/// Which changes a client wants to hear of.
public struct WatchQuery: Hashable, Sendable {
  public var range: KeyRange
  /// From this revision on; nil: whatever comes from now on.
  public var from: Revision?
  public var wantsPuts: Bool
  public var wantsDeletes: Bool
  public var wantsPrevious: Bool
  /// Say how far everything was told, this often in milliseconds, when nothing else is to be said.
  public var progress: UInt32?
  /// The events of a transaction come in the order of its operations, not of their keys. Watches
  /// are never forwarded, so it is not encoded.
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
