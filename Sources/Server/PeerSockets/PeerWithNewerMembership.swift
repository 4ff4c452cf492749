internal import RaftTypes

/// A temporary record of a peer whose membership is newer than this node's. The local membership
/// may not list that peer yet, or may list an outdated disk or address for it. The record is
/// removed once the local membership catches up.
struct PeerWithNewerMembership {
  let member: Member
  /// The log index of the peer's membership.
  let configuration: LogIndex
}
