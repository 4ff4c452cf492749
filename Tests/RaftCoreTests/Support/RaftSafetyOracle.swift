import BinaryCodec
import Determinism
import RaftCore
import RaftTypes

/// Observes all nodes and checks the safety properties of figure 3 of the Raft paper.
struct RaftSafetyOracle {
  /// The committed entries from index 1 on. `hashes` holds the state hash after each.
  private(set) var history: [Entry] = []
  private var hashes: [UInt64] = [0]
  private var leaders: SortedMap<Term, NodeID> = SortedMap()
  /// Every entry that any log ever held. With `predecessors`, this checks log matching by
  /// induction.
  private var entries: SortedMap<LogPosition, Entry> = SortedMap()
  private var predecessors: SortedMap<LogPosition, LogPosition> = SortedMap()
  /// Votes sent, by disk incarnation and term.
  private var votes: SortedMap<UInt64, SortedMap<Term, NodeID>> = SortedMap()

  /// The highest index applied on any node.
  var end: LogIndex { LogIndex(UInt64(history.count)) }

  /// The number of terms that had a leader.
  var elections: Int { leaders.count }

  /// The number of committed membership entries.
  var configurations: Int {
    history.filter { if case .membership = $0.payload { true } else { false } }.count
  }

  func entry(at index: LogIndex) -> Entry? {
    history.indices.contains(Int(index.number) - 1) ? history[Int(index.number) - 1] : nil
  }

  func hash(at index: LogIndex) -> UInt64 { hashes[Int(index.number)] }

  /// Log matching: a position has one entry and one predecessor, in all logs and for ever.
  mutating func recordAppended(_ appended: [Entry], after previous: LogPosition) throws {
    var previous = previous
    for entry in appended {
      if let known = entries[entry.position] {
        guard known == entry, predecessors[entry.position] == previous else {
          throw TestViolation("log matching: two logs differ at \(entry.position)")
        }
      } else {
        entries[entry.position] = entry
        predecessors[entry.position] = previous
      }
      previous = entry.position
    }
  }

  /// State machine safety: all nodes apply the same entry at an index, and none is skipped. Returns
  /// true for the first node to apply the entry.
  mutating func recordApplied(_ entry: Entry, after applied: LogIndex, by id: NodeID) throws -> Bool
  {
    guard entry.index == applied.next else {
      throw TestViolation("\(id) applies \(entry.position) behind \(applied)")
    }
    if let known = self.entry(at: entry.index) {
      guard known == entry else {
        throw TestViolation("state-machine safety: \(id) applies \(entry), others \(known)")
      }
      return false
    }
    guard entry.index == end.next else {
      throw TestViolation("\(id) applies \(entry.position), the history ends at \(end)")
    }
    history.append(entry)
    hashes.append(Self.mix(hashes[hashes.count - 1], entry))
    return true
  }

  /// Election safety and leader completeness.
  mutating func recordElection(_ node: RaftNode) throws {
    if let other = leaders[node.term], other != node.id {
      throw TestViolation("election safety: \(other) and \(node.id) lead \(node.term)")
    }
    leaders[node.term] = node.id
    for entry in history where entry.index > node.log.base.index {
      guard node.log.holds(entry.position) else {
        throw TestViolation(
          "leader completeness: \(node.id) leads \(node.term) without \(entry.position)")
      }
    }
  }

  /// Checks that a disk votes at most once per term, even across crashes (pitfall 2).
  mutating func recordVote(
    _ voter: DiskIncarnation, for candidate: NodeID, in term: Term
  ) throws {
    let earlier = votes[voter.number]?[term]
    guard earlier == nil || earlier == candidate else {
      throw TestViolation(
        "\(voter) votes for \(String(describing: earlier)) and \(candidate) in \(term)")
    }
    votes[voter.number, default: SortedMap()][term] = candidate
  }

  /// Checks that a snapshot matches the committed history.
  func validate(_ snapshot: SnapshotDescriptor) throws {
    let known = entry(at: snapshot.position.index)
    guard known?.position == snapshot.position,
      hash(at: snapshot.position.index) == snapshot.stateHash
    else { throw TestViolation("snapshot \(snapshot.position) is not of this history") }
  }

  private static func mix(_ hash: UInt64, _ entry: Entry) -> UInt64 {
    var sum = hash &* 31 &+ entry.term.number &* 7 &+ entry.index.number
    if case .command(let bytes) = entry.payload {
      for byte in bytes { sum = sum &* 31 &+ UInt64(byte) }
    }
    return sum
  }
}

extension SortedMap {
  fileprivate subscript(key: Key, default fallback: Value) -> Value {
    get { self[key] ?? fallback }
    set { self[key] = newValue }
  }
}
