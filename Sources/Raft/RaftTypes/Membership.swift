public import Determinism

/// A cluster member and its endpoints.
public struct Member: Hashable, Sendable {
  public let id: NodeID
  /// The disk incarnation registered for this member.
  public let incarnation: DiskIncarnation
  /// `host:port` for peers and for clients.
  public let peerAddress: String
  public let clientAddress: String
  /// The pending change to this member's role, if any.
  public let prospect: PlannedMemberRole

  public init(
    id: NodeID, incarnation: DiskIncarnation, peerAddress: String, clientAddress: String,
    prospect: PlannedMemberRole = .none
  ) {
    self.id = id
    self.incarnation = incarnation
    self.peerAddress = peerAddress
    self.clientAddress = clientAddress
    self.prospect = prospect
  }

  /// Returns a copy with a different planned role.
  public func with(_ plannedRole: PlannedMemberRole) -> Member {
    Member(
      id: id, incarnation: incarnation, peerAddress: peerAddress, clientAddress: clientAddress,
      prospect: plannedRole)
  }

  /// Returns a copy with different endpoints.
  public func at(_ endpoints: MemberEndpoints) -> Member {
    Member(
      id: id, incarnation: incarnation, peerAddress: endpoints.peerAddress,
      clientAddress: endpoints.clientAddress, prospect: prospect)
  }

  public var place: MemberEndpoints {
    MemberEndpoints(id: id, peerAddress: peerAddress, clientAddress: clientAddress)
  }

  /// Returns a copy with a different disk incarnation.
  public func on(_ incarnation: DiskIncarnation) -> Member {
    Member(
      id: id, incarnation: incarnation, peerAddress: peerAddress, clientAddress: clientAddress,
      prospect: prospect)
  }
}

/// A pending change to a member's role. Stored in the configuration so that a new leader can resume
/// the change.
public enum PlannedMemberRole: Hashable, Sendable {
  /// No change is pending.
  case none
  /// A new learner that is promoted once it catches up, and is removed if it fails to catch up
  /// (dissertation §4.2.1). If `replacing` is set, the promoted learner takes that voter's place.
  case trial(replacing: NodeID?)
  /// A learner that is promoted once it catches up, with no time limit. Used for operator
  /// promotions and for voters that lost their disk or hard state.
  case promotion
  /// An outgoing voter that is removed when joint consensus ends.
  case leaving
}

/// A membership change requested by an operator. Only one runs at a time.
public enum MembershipChange: Hashable, Sendable {
  /// Adds a learner that is promoted to voter automatically once it has caught up.
  case add(Member)
  /// Adds a non-voting member.
  case addLearner(Member)
  /// This learner becomes a voter once it has caught up.
  case promote(NodeID)
  /// This voter becomes a learner.
  case demote(NodeID)
  case remove(NodeID)
  /// Adds `with` as a learner. Once it has caught up, promotes it and removes the given voter in
  /// one configuration change.
  case replace(NodeID, with: Member)
  /// Updates members' endpoints in a single change, so that two members can swap addresses.
  case move([MemberEndpoints])
}

/// Where a member listens: `host:port` for peers and for clients.
public struct MemberEndpoints: Hashable, Sendable {
  public let id: NodeID
  public let peerAddress: String
  public let clientAddress: String

  public init(id: NodeID, peerAddress: String, clientAddress: String) {
    self.id = id
    self.peerAddress = peerAddress
    self.clientAddress = clientAddress
  }
}

/// The cluster configuration: members and voters (§6; dissertation §4). Stored only in the log and
/// in snapshots (pitfall 30).
///
/// Invariants: every voter, outgoing voter and learner is a member; a learner is in neither voter
/// set; `voters` is never empty.
public struct Membership: Hashable, Sendable {
  /// Every server that receives the log.
  public let members: SortedMap<NodeID, Member>
  /// The voters in ascending order. In a joint configuration, the incoming set (Cnew).
  public let voters: [NodeID]
  /// The outgoing voters (C_old) in ascending order, or nil if the configuration is not joint.
  public let outgoing: [NodeID]?

  /// - Precondition: The arguments satisfy the invariants of `Membership`.
  public init(members: SortedMap<NodeID, Member>, voters: [NodeID], outgoing: [NodeID]? = nil) {
    self.members = members
    self.voters = voters.sorted()
    self.outgoing = outgoing?.sorted()
    precondition(isWellFormed, "Membership: \(self)")
  }

  /// Validates untrusted input. Returns nil if it violates an invariant.
  public init?(
    checking members: SortedMap<NodeID, Member>, voters: [NodeID], outgoing: [NodeID]?
  ) {
    self.members = members
    self.voters = voters.sorted()
    self.outgoing = outgoing?.sorted()
    guard isWellFormed else { return nil }
  }

  /// Creates an initial configuration in which every member is a voter.
  public init(voters: [Member]) {
    self.init(
      members: SortedMap(voters.map { ($0.id, $0) }), voters: voters.map(\.id))
  }

  /// The maximum number of members.
  public static var maxMembers: Int { Limits.members }

  public var isJoint: Bool { outgoing != nil }

  /// The non-voting members, in ascending order.
  public var learners: [NodeID] { members.keys.filter { !isVoter($0) } }

  /// Whether `id` is an incoming or outgoing voter.
  public func isVoter(_ id: NodeID) -> Bool {
    voters.contains(id) || (outgoing?.contains(id) ?? false)
  }

  private var isWellFormed: Bool {
    let halves = [voters, outgoing ?? []]
    return !voters.isEmpty && (outgoing.map { !$0.isEmpty } ?? true)
      && halves.allSatisfy { half in
        zip(half, half.dropFirst()).allSatisfy { $0 < $1 }
          && half.allSatisfy { members[$0] != nil }
      }
      && members.allSatisfy { $0.0 == $0.1.id }
  }
}
