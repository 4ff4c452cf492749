package import RaftTypes

/// How far a leader is with a membership change that takes away its own vote. Such a leader must
/// step down the moment the change commits, with requests in flight. So it transfers leadership
/// first if it can, and leaves the change to its successor.
enum OwnRemoval: Hashable, Sendable {
  case notRequested
  case deferred(successor: NodeID)
  /// The transfer has failed. This ends with the next configuration, so that it cannot let a later
  /// replacement skip its transfer.
  case permitted
}

extension RaftNode {
  /// While this is not nil, the caller must transfer leadership or report that it could not.
  package var successorBeforeRemoval: NodeID? {
    if case .deferred(let successor)? = role.leadership?.ownRemoval { successor } else { nil }
  }

  /// The request whose membership change has been accepted, but not appended.
  package var pendingChangeRequest: RequestID? { role.leadership?.pendingChange?.requestID }

  /// A requested change is rejected, for its caller to repeat until the request's deadline. An
  /// automatic step has no deadline, so it goes ahead.
  package mutating func transferBeforeRemovalFailed() {
    guard successorBeforeRemoval != nil else { return }
    let isRequested = role.leadership?.pendingChange != nil
    role.leadership?.ownRemoval = isRequested ? .notRequested : .permitted
    rejectPendingChange(.notLeader)
  }

  /// Returns whether `next` must wait for a transfer.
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
