import BinaryCodec
import ClientProtocol
import RaftTypes
import TestTraits
import Testing

@testable import KeyValueStore

/// Applies the same operations to a store and a reference model, and compares the results.
struct ModelTestDriver {
  var store = Store()
  var model = ReferenceStore()
  /// Every command applied, for replays.
  private(set) var log: [[UInt8]] = []

  /// - Parameter threshold: The number of keys above which a deletion is done in bulk. If nil, the
  ///   store stays at feature level 1 and deletes all keys individually.
  init(bulkDeleteThreshold threshold: Int? = nil) {
    if let threshold {
      store = Store(bulkDeleteThreshold: threshold)
      // Grant the leases that the generated commands refer to.
      for id in 1...3 as ClosedRange<UInt64> {
        store.apply(.lease(.grant(id: LeaseID(id), timeToLive: 60_000)))
      }
    }
  }

  mutating func apply(_ operation: Command.Operation) {
    let expected = model.apply(operation)
    let command = Command(operation).encoded()
    log.append(command)
    #expect(store.apply(next: command) == expected, "\(operation)")
  }

  func compare(_ query: RangeQuery) { compare(store.view(), model, query) }

  func compare(_ view: StoreView, _ model: ReferenceStore, _ query: RangeQuery) {
    #expect(Result { () throws(StoreRejection) in try view.read(query) } == model.read(query))
  }
}

extension Store {
  /// Creates a store at the newest feature level that deletes more than `threshold` keys in bulk.
  init(bulkDeleteThreshold threshold: Int) {
    self.init()
    tombstoneLimit = threshold
    raise(to: .newest)
  }

  mutating func raise(to level: FeatureLevel) {
    let position = LogPosition(term: Term(1), index: appliedIndex.next)
    _ = apply(Entry(position: position, logTime: appliedTime, payload: .level(level)))
  }

  /// Applies `command` as the next log entry.
  mutating func apply(next command: [UInt8], time: UInt64? = nil) -> CommandResult {
    let length = withUnsafeBytes(of: UInt16(clamping: command.count).littleEndian) { Array($0) }
    FuzzSeeds.record(length + command, for: "command")
    let index = appliedIndex.next
    return apply(
      command[...], at: index,
      time: time.map { LogTime(milliseconds: $0) } ?? LogTime(milliseconds: index.number * 10))
  }

  @discardableResult
  mutating func apply(
    _ operation: Command.Operation, stamp: SessionSequence? = nil, time: UInt64? = nil
  ) -> CommandResult {
    apply(next: Command(operation, stamp: stamp).encoded(), time: time)
  }

  @discardableResult
  mutating func put(_ key: String, _ value: String) -> CommandResult {
    apply(.put(Put(key: bytes(key), value: bytes(value))))
  }

  @discardableResult
  mutating func delete(_ range: KeyRange) -> CommandResult {
    apply(.delete(Delete(range: range)))
  }

  /// Advances the store by `count` entries that carry no command.
  mutating func idle(_ count: Int, time: UInt64? = nil) {
    for _ in 0..<count {
      let index = appliedIndex.next
      advance(
        to: index,
        time: time.map { LogTime(milliseconds: $0) } ?? LogTime(milliseconds: index.number * 10))
    }
  }

  func get(_ key: String, at revision: UInt64? = nil) throws(StoreRejection) -> KeyValue? {
    try read(RangeQuery(range: .key(bytes(key)), revision: revision.map { Revision($0) }))
      .items.first
  }

  func restored() throws -> Store {
    FuzzSeeds.record(snapshot, for: "snapshot")
    var decoder = SnapshotDecoder()
    for chunk in SnapshotEncoder(view()) { try decoder.consume(chunk[...]) }
    var store = try decoder.finish(stateHash: stateHash)
    store.tombstoneLimit = tombstoneLimit
    return store
  }

  var snapshot: [UInt8] { SnapshotEncoder(view()).flatMap { $0 } }
}

func bytes(_ text: String) -> Bytes { Array(text.utf8)[...] }
