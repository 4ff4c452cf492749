internal import RaftTypes

/// A node that connected with a newer membership than this node's, and so may be unknown or have a
/// new disk or address. It is dropped once the local membership catches up.
struct ProvisionalPeer {
  let member: Member
  /// The log index of the peer's membership.
  let configuration: LogIndex
}
