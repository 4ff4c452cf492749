internal import RaftTypes
internal import WriteAheadLog

/// Selects the copies to corrupt so that one intact copy of all acknowledged data remains.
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

  /// The number of consecutive entries whose intact copy is on the same node.
  static let block: UInt64 = 16

  private let contents: [NodeID: DiskContents]
  /// The nodes whose copies are all corrupted. If nil, the intact copy rotates among all nodes.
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
    // Choose only among nodes that have the entry, because logs are compacted at different points.
    let holders = contents.filter { $0.value.hasEntry(index) }.keys.sorted()
    return Self.owner(index / Self.block, among: holders) != node
  }

  /// Whether this slice of `node`'s newest snapshot may be corrupted. A snapshot that other nodes
  /// lack is spared, because the entries that it covers may be compacted.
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
