import BinaryCodec
import ClientProtocol
import Determinism
import RaftTypes
import Testing

@testable import KeyValueStore

@Suite("Store feature levels")
struct FeatureLevelTests {
  private func raise(_ store: inout Store, to level: FeatureLevel = .newest) {
    let entry = Entry(
      position: LogPosition(term: Term(1), index: store.appliedIndex.next),
      logTime: store.appliedTime, payload: .level(level))
    _ = store.apply(entry)
  }

  private func sample() -> Store {
    var store = Store()
    for sequence in 0..<5 {
      guard case .session = store.apply(.session(.open(timeToLive: 60_000))).outcome else {
        continue
      }
      store.put("key \(sequence)", "value")
    }
    let claim = VIPClaim(node: NodeID(2), tier: .fence, releaseDelay: .seconds(1))
    _ = store.apply(
      Entry(
        position: LogPosition(term: Term(3), index: store.appliedIndex.next),
        logTime: store.appliedTime, payload: .termStart(claim: claim.encoded()[...])))
    return store
  }

  @Test("the log raises the level, and nothing lowers it")
  func raised() {
    var store = Store()
    #expect(store.level == .first)
    raise(&store)
    #expect(store.level == .newest)
    raise(&store, to: .first)
    #expect(store.level == .newest)
  }

  @Test("level 1 writes the snapshot version that the first release reads")
  func releasedVersion() {
    #expect(sample().snapshot[4] == 2)
  }

  @Test("at later levels every table survives a snapshot, for any chunk size")
  func tables() throws {
    var store = sample()
    raise(&store)
    #expect(store.snapshot[4] == 3)
    for size in [1, 13, 4096] {
      var decoder = SnapshotDecoder()
      var rest = store.snapshot[...]
      while !rest.isEmpty {
        try decoder.consume(rest.prefix(size))
        rest = rest.dropFirst(size)
      }
      let restored = try decoder.finish(stateHash: store.stateHash)
      #expect(restored.level == .newest && restored.snapshot == store.snapshot)
      #expect(restored.addresses == store.addresses && restored.statistics.sessions == 5)
    }
  }

  @Test("from level 4 on, short keys count 20 bytes each against the limit of previous values")
  func previousOfShortKeys() {
    for (level, isRejected) in [(FeatureLevel(3), false), (FeatureLevel(4), true)] {
      var store = Store()
      raise(&store, to: level)
      let large = [UInt8](repeating: 1, count: (1 << 20) - 200)[...]
      for key in 0..<4 { store.apply(.put(Put(key: bytes("large\(key)"), value: large))) }
      for key in 0..<100 { store.put("\(key)", "") }
      store.apply(.delete(Delete(range: .all, wantsPrevious: true)))
      #expect(store.statistics.keys == (isRejected ? 104 : 0))
    }
  }

  @Test("a level is part of the state's hash")
  func hashed() {
    var (old, new) = (sample(), sample())
    raise(&new)
    old.advance(to: old.appliedIndex.next, time: old.appliedTime)
    #expect(old.stateHash != new.stateHash)
  }
}
