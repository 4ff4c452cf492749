internal import Determinism
public import RaftTypes

/// The history of cluster configurations in the snapshot and the log. A configuration takes effect
/// when its entry is appended (§6), and is reverted if the entry is truncated (pitfall 23).
public struct MembershipHistory: Hashable, Sendable {
  private struct IndexedMembership: Hashable, Sendable {
    let index: LogIndex
    let membership: Membership
  }
  // The configurations in ascending order of log index.
  private var history: [IndexedMembership] = []

  init(_ recovered: RecoveredRaftState) {
    if let snapshot = recovered.snapshot {
      history = [IndexedMembership(index: snapshot.position.index, membership: snapshot.membership)]
    }
    for case .entry(let entry) in recovered.slots
    where entry.index > (recovered.snapshot?.position.index ?? .zero) {
      record(entry)
    }
  }

  /// The latest configuration in the log, committed or not.
  public var effective: Membership? { history.last?.membership }

  /// The log index of the effective configuration.
  public var effectiveIndex: LogIndex? { history.last?.index }

  /// The configuration before the effective one.
  var previous: Membership? { history.dropLast().last?.membership }

  /// The configuration effective at `index`, as stored in a snapshot of that index (pitfall 24).
  public func at(_ index: LogIndex) -> Membership? {
    history.last { $0.index <= index }?.membership
  }

  /// Returns the member with this ID from the newest retained configuration that contains it.
  func latestMember(_ id: NodeID) -> Member? {
    history.lazy.reversed().compactMap { $0.membership.members[id] }.first
  }

  mutating func record(_ entry: Entry) {
    switch entry.payload {
    case .genesis(_, let membership), .membership(let membership):
      // Insert in index order, because a corrupt slot may be repaired after later entries arrived
      // (pitfall 67).
      let offset = history.lastIndex { $0.index < entry.index }.map { $0 + 1 } ?? 0
      history.insert(IndexedMembership(index: entry.index, membership: membership), at: offset)
    case .termStart, .command, .address, .snapshotMark, .level: break
    }
  }

  mutating func truncate(from index: LogIndex) { history.removeAll { $0.index >= index } }

  /// Keeps the configuration effective at `index` and all later ones.
  mutating func compact(through index: LogIndex) {
    guard let kept = history.lastIndex(where: { $0.index <= index }) else { return }
    history.removeFirst(kept)
  }

  mutating func reset(to snapshot: SnapshotDescriptor, keepingTail: Bool) {
    let tail = keepingTail ? history.filter { $0.index > snapshot.position.index } : []
    history =
      [IndexedMembership(index: snapshot.position.index, membership: snapshot.membership)] + tail
  }
}
