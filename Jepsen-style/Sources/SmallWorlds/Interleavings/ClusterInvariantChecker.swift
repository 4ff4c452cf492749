internal import RaftCore
internal import RaftTypes

/// Checks the cluster-wide safety properties (Raft paper, figure 3). `ModelNode` checks per-node
/// invariants.
struct ClusterInvariantChecker {
  /// A committed entry and the term in which it was first committed.
  private struct CommittedEntry: Hashable {
    let entry: Entry
    let term: Term
  }
  private struct LeaderTerm: Hashable {
    let term: Term
    let leader: NodeID
  }

  private var histories = InternTable<[CommittedEntry]>()
  private var leaderships = InternTable<[LeaderTerm]>()
  // Cached results of the invariant checks, keyed by the interned IDs of the states that were
  // checked.
  private var matching = PairMemoTable<Bool>()
  private var grown = PairMemoTable<UInt32>()
  private var complete = PairMemoTable<Bool>()
  private var kept = PairMemoTable<Int>()

  /// The interned IDs of the empty commit history and the empty leader history.
  mutating func emptyHistory() -> (historyID: UInt32, elected: UInt32) {
    (histories.number(of: []), leaderships.number(of: []))
  }

  /// The highest number of committed entries in any explored state.
  var maxCommitted: Int { histories.values.lazy.map(\.count).max() ?? 0 }
  var maxLeaderTerms: Int { leaderships.values.lazy.map(\.count).max() ?? 0 }

  /// Checks all invariants after the node at `index` has changed.
  mutating func check(
    _ cluster: inout ModelClusterState, changedAt index: Int,
    _ transitions: borrowing StateTransitionCache
  ) throws(ModelCheckViolation) {
    let changed = cluster.nodes[index]
    let summary = transitions.summary(changed)
    if summary.isLeader { cluster.elected = try recordLeader(summary, cluster.elected) }
    let before = cluster.historyID
    cluster.historyID = try extendHistory(cluster.historyID, by: changed, transitions)
    for (other, node) in cluster.nodes.enumerated() where other != index {
      try checkLogMatching(summary, transitions.summary(node), transitions)
    }
    for (other, node) in cluster.nodes.enumerated()
    where other == index || cluster.historyID != before {
      try checkLeaderCompleteness(node, cluster.historyID, transitions)
    }
    try checkDurability(cluster, transitions)
  }

  /// Election safety: at most one leader per term (§5.2).
  private mutating func recordLeader(
    _ leader: StateTransitionCache.NodeInvariantInputs, _ elected: UInt32
  ) throws(ModelCheckViolation) -> UInt32 {
    var known = leaderships[elected]
    if let other = known.first(where: { $0.term == leader.term }) {
      guard other.leader == leader.id else {
        throw ModelCheckViolation(
          "election safety: \(other.leader) and \(leader.id) lead \(leader.term)")
      }
      return elected
    }
    known.append(LeaderTerm(term: leader.term, leader: leader.id))
    known.sort { $0.term < $1.term }
    return leaderships.number(of: known)
  }

  /// State machine safety: all nodes agree on the committed entries (§5.4.3).
  private mutating func extendHistory(
    _ historyID: UInt32, by node: UInt32, _ transitions: borrowing StateTransitionCache
  ) throws(ModelCheckViolation) -> UInt32 {
    if let known = grown[historyID, node] { return known }
    let summary = transitions.summary(node)
    let committed = transitions.lists[summary.committed]
    var history = histories[historyID]
    for (known, entry) in zip(history, committed) where known.entry != entry {
      throw ModelCheckViolation(
        "state-machine safety: \(summary.id) has \(entry.position) committed, "
          + "\(known.entry.position) was")
    }
    history += committed.dropFirst(history.count).map {
      CommittedEntry(entry: $0, term: summary.term)
    }
    let number = histories.number(of: history)
    grown[historyID, node] = number
    return number
  }

  /// Log matching: logs that share a position are equal up to it (§5.3).
  private mutating func checkLogMatching(
    _ a: StateTransitionCache.NodeInvariantInputs, _ b: StateTransitionCache.NodeInvariantInputs,
    _ transitions: borrowing StateTransitionCache
  ) throws(ModelCheckViolation) {
    guard a.log != b.log else { return }
    let known = matching[a.log, b.log]
    let holds = known ?? Self.areMatching(transitions.lists[a.log], transitions.lists[b.log])
    if known == nil { matching[a.log, b.log] = holds }
    guard holds else { throw ModelCheckViolation("log matching: \(a.id) and \(b.id) differ") }
  }

  private static func areMatching(_ a: [Entry], _ b: [Entry]) -> Bool {
    let shared = zip(a, b).lastIndex { $0.position == $1.position }
    return shared.map { a.prefix($0 + 1) == b.prefix($0 + 1) } ?? true
  }

  /// Leader completeness: a leader has every entry committed in an earlier term (§5.4.3).
  private mutating func checkLeaderCompleteness(
    _ node: UInt32, _ historyID: UInt32, _ transitions: borrowing StateTransitionCache
  ) throws(ModelCheckViolation) {
    let summary = transitions.summary(node)
    guard summary.isLeader else { return }
    let known = complete[historyID, node]
    let log = transitions.lists[summary.log]
    let missing =
      known == true
      ? nil
      : histories[historyID].enumerated().first { index, commit in
        commit.term < summary.term && (index >= log.count || log[index] != commit.entry)
      }
    if let missing {
      throw ModelCheckViolation(
        "leader completeness: \(summary.id) leads \(summary.term) without "
          + "\(missing.element.entry.position)")
    }
    if known == nil { complete[historyID, node] = true }
  }

  /// Durability: every committed entry is always on a majority of disks.
  private mutating func checkDurability(
    _ cluster: ModelClusterState, _ transitions: borrowing StateTransitionCache
  ) throws(ModelCheckViolation) {
    let needed = histories[cluster.historyID].count
    guard needed > 0 else { return }
    var holding = 0
    for node in cluster.nodes
    where durablePrefixLength(node, cluster.historyID, transitions) == needed {
      holding += 1
    }
    guard holding > cluster.nodes.count / 2 else {
      throw ModelCheckViolation(
        "durable ≥ acknowledged: only \(holding) of \(cluster.nodes.count) disks hold "
          + "\(histories[cluster.historyID].last.map { "\($0.entry.position)" } ?? "")")
    }
  }

  private mutating func durablePrefixLength(
    _ node: UInt32, _ historyID: UInt32, _ transitions: borrowing StateTransitionCache
  ) -> Int {
    if let known = kept[historyID, node] { return known }
    let stored = transitions.lists[transitions.summary(node).stored]
    let count = zip(histories[historyID], stored).prefix { $0.entry == $1 }.count
    kept[historyID, node] = count
    return count
  }
}

extension Sequence {
  /// The offset of the last element that satisfies `condition`.
  fileprivate func lastIndex(where condition: (Element) -> Bool) -> Int? {
    var found: Int?
    for (index, element) in enumerated() where condition(element) { found = index }
    return found
  }
}
