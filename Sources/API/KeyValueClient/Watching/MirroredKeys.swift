internal import BinaryCodec
public import ClientProtocol
internal import Determinism
internal import RaftTypes

/// The keys of a range as they stood at one revision, all of them; see `KeyValueClient.mirror`.
///
/// A value: it never changes, and a copy costs nothing.
public struct MirroredKeys: Sendable {
  private struct Name: Comparable, Sendable {
    let bytes: Bytes

    static func < (a: Name, b: Name) -> Bool { a.bytes.lexicographicallyPrecedes(b.bytes) }
  }

  /// What they are the state of.
  public private(set) var revision: Revision
  private var items = ChunkedMap<Name, KeyValue>()

  init(revision: Revision) { self.revision = revision }

  public var count: Int { items.count }
  public var isEmpty: Bool { items.isEmpty }

  /// The key, if it exists.
  public subscript(key: some Storable) -> KeyValue? { items[Name(bytes: key.storedBytes)] }

  /// Every key in order, until `body` says false.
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

  mutating func add(_ item: KeyValue) { items[Name(bytes: item.key)] = item }

  mutating func follow(_ change: RevisionEvents) {
    for event in change.events {
      items[Name(bytes: event.key)] = event.item
    }
    revision = change.revision
  }
}
