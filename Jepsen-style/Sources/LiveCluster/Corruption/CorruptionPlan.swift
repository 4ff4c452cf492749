internal import RaftTypes
internal import WriteAheadLog

/// Selects which nodes' log entries and snapshots to corrupt, so that one intact copy of all
/// acknowledged data remains.
struct CorruptionPlan {
  /// The log range and snapshot on one node's disk.
  struct DiskContents {
    /// The first log index, or nil if the log is empty.
    var first: UInt64?
    var last: UInt64 = 0
    var snapshot: SnapshotFile?

    func hasEntry(_ index: UInt64) -> Bool {
      first.map { $0 <= index && index <= last } ?? false
    }
  }

  /// The log is corrupted in blocks of this many entries. One node keeps an intact copy of each
  /// block.
  static let entriesPerBlock: UInt64 = 16

  private let contents: [NodeID: DiskContents]
  /// The nodes whose data is corrupted entirely. If nil, every node's data is partly corrupted:
  /// each block of data stays intact on one node, chosen round-robin.
  private let victims: [NodeID]?

  init(_ contents: [NodeID: DiskContents], victims: [NodeID]) {
    self.contents = contents
    self.victims = victims
  }

  init(rotatingOver contents: [NodeID: DiskContents]) {
    self.contents = contents
    victims = nil
  }

  /// Whether `node`'s copy of the entry may be corrupted.
  func mayCorrupt(_ index: UInt64, of node: NodeID) -> Bool {
    if let victims { return victims.contains(node) }
    // Choose the node that keeps this entry intact only from nodes that still store the entry,
    // because some nodes may have compacted it away.
    let holders = contents.filter { $0.value.hasEntry(index) }.keys.sorted()
    return Self.owner(index / Self.entriesPerBlock, among: holders) != node
  }

  /// Whether the byte range numbered `slice` in `node`'s newest snapshot may be corrupted. A
  /// snapshot that other nodes lack is left intact. It could be the only copy of its data, because
  /// the log entries that it covers may have been compacted.
  func mayCorruptSlice(_ slice: Int, of node: NodeID) -> Bool {
    if let victims { return victims.contains(node) }
    guard let position = contents[node]?.snapshot?.descriptor.position else { return false }
    let holders = contents.filter { $0.value.snapshot?.descriptor.position == position }
    guard holders.count == contents.count else { return false }
    return Self.owner(UInt64(slice), among: holders.keys.sorted()) != node
  }

  private static func owner(_ blockNumber: UInt64, among holders: [NodeID]) -> NodeID? {
    holders.isEmpty ? nil : holders[Int(blockNumber % UInt64(holders.count))]
  }
}
