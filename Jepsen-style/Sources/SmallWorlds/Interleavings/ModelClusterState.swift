/// The state of all nodes, disks and in-flight messages, stored as `InternTable` IDs. It also
/// records all past commits and leaders, because the invariant checks need them even after the
/// nodes have forgotten them.
struct ModelClusterState {
  var nodes: [UInt32]
  /// The IDs of in-flight messages, as a sorted multiset.
  var inFlight: [UInt32] = []
  var usage = ConsumedSearchBudget()
  /// The `InternTable` ID of the list of all entries ever committed.
  var historyID: UInt32
  /// The `InternTable` ID of the list that records the leader of each term.
  var elected: UInt32

  mutating func send(_ messages: [UInt32]) {
    for message in messages {
      let index = inFlight.firstIndex { $0 > message } ?? inFlight.count
      inFlight.insert(message, at: index)
    }
  }

  mutating func take(_ message: UInt32) {
    if let index = inFlight.firstIndex(of: message) { inFlight.remove(at: index) }
  }

  /// A deterministic hash of the state. States with equal fingerprints count as one. The chance of
  /// a collision among ten million states is 3 in a million.
  var fingerprint: UInt64 {
    var hash = usage.packed &+ 0x9e37_79b9_7f4a_7c15
    for number in nodes { hash = Self.mix(hash, number) }
    hash = Self.mix(hash, historyID)
    hash = Self.mix(hash, elected)
    for number in inFlight { hash = Self.mix(hash, number) }
    return hash
  }

  private static func mix(_ hash: UInt64, _ number: UInt32) -> UInt64 {
    var z = (hash ^ UInt64(number)) &* 0xbf58_476d_1ce4_e5b9
    z = (z ^ (z >> 27)) &* 0x94d0_49bb_1331_11eb
    return z ^ (z >> 31)
  }
}
