internal import BinaryCodec
public import ClientProtocol
internal import Determinism
internal import RaftTypes

/// All keys of a range at one revision, as yielded by `KeyValueClient.mirror`.
///
/// An immutable value that is cheap to copy.
public struct MirroredKeys: Sendable {
  private struct SortKey: Comparable, Sendable {
    let bytes: Bytes

    static func < (a: SortKey, b: SortKey) -> Bool { a.bytes.lexicographicallyPrecedes(b.bytes) }
  }

  /// The revision that these keys reflect.
  public private(set) var revision: Revision
  private var items = ChunkedMap<SortKey, KeyValue>()

  init(revision: Revision) { self.revision = revision }

  public var count: Int { items.count }
  public var isEmpty: Bool { items.isEmpty }

  /// Returns the key-value pair for `key`, or nil if the key does not exist.
  public subscript(key: some Storable) -> KeyValue? { items[SortKey(bytes: key.storedBytes)] }

  /// Visits the keys in order until `body` returns false.
  public func forEach(_ body: (KeyValue) -> Bool) { items.visit { body($1) } }

  /// Every key, in order.
  public var all: [KeyValue] {
    var all: [KeyValue] = []
    all.reserveCapacity(count)
    forEach {
      all.append($0)
      return true
    }
    return all
  }

  mutating func add(_ item: KeyValue) { items[SortKey(bytes: item.key)] = item }

  mutating func apply(_ change: RevisionEvents) {
    for event in change.events {
      items[SortKey(bytes: event.key)] = event.item
    }
    revision = change.revision
  }
}
