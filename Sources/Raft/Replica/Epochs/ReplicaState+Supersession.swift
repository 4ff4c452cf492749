internal import ClientProtocol
internal import RaftCore
internal import WriteAheadLog

extension ReplicaState {
  /// Leaves consensus, or with nil returns to it. The node then knows no leader, and everything
  /// else follows from that: it is not ready, gives up the VIP, and cannot renew a service address.
  mutating func setSupersession(_ supersession: Supersession?) {
    supersededError = supersession.map { .superseded(settings.id, remark: $0.remark) }
    core.isSuspended = supersession != nil
  }
}
