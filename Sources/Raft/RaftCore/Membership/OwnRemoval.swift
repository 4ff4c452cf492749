package import RaftTypes

/// The state of a membership change that removes the leader's own vote. The leader would have to
/// step down on commit, with requests in flight, so it first tries to transfer leadership and
/// leaves the change to its successor.
enum OwnRemoval: Hashable, Sendable {
  case notRequested
  case deferred(successor: NodeID)
  /// The transfer failed, so the leader may remove itself. Reset when the next configuration is
  /// appended, so that a later removal attempts its own transfer.
  case permitted
}

extension RaftNode {
  /// The node that should take over before this leader is removed. While it is set, the caller must
  /// transfer leadership or call `transferBeforeRemovalFailed`.
  package var successorBeforeRemoval: NodeID? {
    if case .deferred(let successor)? = role.leadership?.ownRemoval { successor } else { nil }
  }

  /// The request whose membership change has been accepted, but not appended.
  package var pendingChangeRequest: RequestID? { role.leadership?.pendingChange?.requestID }

  /// Handles a failed transfer. A client's membership change is rejected, to be retried until its
  /// deadline. A change that the leader began itself has no deadline, so it proceeds anyway.
  package mutating func transferBeforeRemovalFailed() {
    guard successorBeforeRemoval != nil else { return }
    let isRequested = role.leadership?.pendingChange != nil
    role.leadership?.ownRemoval = isRequested ? .notRequested : .permitted
    rejectPendingChange(.notLeader)
  }

  /// Returns whether `next` removes this leader's vote and must wait for a leadership transfer.
  mutating func deferOwnRemoval(by next: Membership) -> Bool {
    guard defersOwnRemoval, !next.voters.contains(id) else { return false }
    if role.leadership?.ownRemoval == .notRequested, hasFitSuccessor, let successor,
      next.voters.contains(successor)
    {
      role.leadership?.ownRemoval = .deferred(successor: successor)
    }
    return successorBeforeRemoval != nil
  }
}
