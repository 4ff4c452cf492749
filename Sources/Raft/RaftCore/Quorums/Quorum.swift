internal import Determinism
public import RaftTypes

/// Pure functions for majority calculations (§5.2, §6).
public enum Quorum {
  /// The result of counting votes.
  public enum Tally: Hashable, Sendable { case won, lost, pending }

  /// The size of a majority of `count` voters.
  public static func size(of count: Int) -> Int { count / 2 + 1 }

  /// The highest `value` that a majority of `voters` has reached.
  /// - Precondition: `voters` is not empty.
  public static func reached<Value: Comparable>(
    by voters: [NodeID], _ value: (NodeID) -> Value
  ) -> Value {
    precondition(!voters.isEmpty, "Quorum.reached: nobody decides")
    // Avoids an allocation in the common case of up to three voters.
    switch voters.count {
    case 1: return value(voters[0])
    case 2: return min(value(voters[0]), value(voters[1]))
    case 3:
      let (a, b, c) = (value(voters[0]), value(voters[1]), value(voters[2]))
      return max(min(a, b), min(max(a, b), c))
    case _:
      return voters.map(value).sorted(by: >)[size(of: voters.count) - 1]
    }
  }

  /// Returns the greatest value that a quorum has reached. In a joint configuration, a quorum needs
  /// majorities of both the old and the new voters (§6).
  public static func reached<Value: Comparable>(
    in membership: Membership, _ value: (NodeID) -> Value
  ) -> Value {
    let incoming = reached(by: membership.voters, value)
    guard let outgoing = membership.outgoing else { return incoming }
    return min(incoming, reached(by: outgoing, value))
  }

  /// Counts votes. `vote` returns true if granted, false if rejected, and nil if there is no reply
  /// yet.
  public static func tally(in membership: Membership, _ vote: (NodeID) -> Bool?) -> Tally {
    let incoming = tally(of: membership.voters, vote)
    guard let outgoing = membership.outgoing else { return incoming }
    switch (incoming, tally(of: outgoing, vote)) {
    case (.lost, _), (_, .lost): return .lost
    case (.won, .won): return .won
    case (.pending, _), (_, .pending): return .pending
    }
  }

  private static func tally(of voters: [NodeID], _ vote: (NodeID) -> Bool?) -> Tally {
    let needed = size(of: voters.count)
    var granted = 0
    var refused = 0
    for voter in voters {
      switch vote(voter) {
      case true?: granted += 1
      case false?: refused += 1
      case nil: continue
      }
    }
    if granted >= needed { return .won }
    return voters.count - refused < needed ? .lost : .pending
  }

  /// The number of additional voters that can fail without losing quorum.
  public static func spare(in membership: Membership, _ alive: (NodeID) -> Bool) -> Int {
    let halves = [membership.voters] + (membership.outgoing.map { [$0] } ?? [])
    return halves.map { half in
      max(0, half.filter(alive).count - size(of: half.count))
    }.min() ?? 0
  }
}
