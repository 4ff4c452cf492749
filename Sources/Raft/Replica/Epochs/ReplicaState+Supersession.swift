internal import ClientProtocol
internal import RaftCore
internal import WriteAheadLog

extension ReplicaState {
  /// Suspends participation in Raft, or resumes it if nil. A suspended node has no leader, so it is
  /// not ready, releases the VIP, and cannot renew service addresses.
  mutating func setSupersession(_ supersession: SupersedingEpoch?) {
    supersededError = supersession.map { .superseded(settings.id, warning: $0.warning) }
    core.isSuspended = supersession != nil
  }
}
