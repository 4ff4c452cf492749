internal import ClientProtocol
internal import Determinism
internal import GuardProtocol
internal import RaftTypes

/// What one open channel has requested of vipguard's election, and learned about it.
struct ElectionEvidence: Sendable {
  var view: SegmentView?
  var sent: Candidacy?
  /// The lease that a withdrawal has requested, until vipguard replies.
  var withdrawal: (term: Term, until: Instant)?
  /// The time of vipguard's latest reply. Its first one reveals an election.
  var repliedAt: Instant?

  /// A vipguard that is silent this long has lost its lease, whatever `view` says.
  var replyDeadline: Instant {
    view == nil ? .distantFuture : (repliedAt ?? .distantFuture) + HostCondition.validity
  }

  var isAwaitingReply: Bool { withdrawal != nil || sent != nil && view == nil }
  var isAbsent: Bool { repliedAt != nil && view == nil && !isAwaitingReply }
}
