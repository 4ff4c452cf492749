internal import ClientProtocol
internal import RaftCore
internal import WriteAheadLog

extension ReplicaState {
  /// Suspends this node's participation in Raft because a later recovery epoch has replaced its
  /// cluster. Passing nil resumes it. A suspended node has no leader, so it is not ready, releases
  /// the virtual IP, and cannot renew service addresses.
  mutating func setSupersession(_ supersession: SupersedingEpoch?) {
    supersededError = supersession.map { .superseded(settings.id, warning: $0.warning) }
    core.isSuspended = supersession != nil
  }
}
