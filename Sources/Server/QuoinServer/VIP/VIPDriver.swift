import AddressRuntime
import ClientProtocol
import NIOCore
import NodeRuntime
import Replica

/// Performs the replica's VIP actions for one `vip.mode`. Confined to the node's event loop.
protocol VIPDriver: VIPActionHandler {
  /// Delivers the results of actions to the replica.
  var submit: (ReplicaInput) -> Void { get set }
  /// Prepares the driver to acquire the VIP. Fails if the configuration cannot work on this host.
  func start() -> EventLoopFuture<Void>
  /// Releases the VIP and stops the driver. No actions are performed afterwards.
  func stop() -> EventLoopFuture<Void>
  /// The current VIP status of this node.
  var report: VIPReport { get }
  func setNoticeRecipients(_ noticeRecipients: ReleaseNoticeRecipients)
  /// Announces the VIP again if this node holds it.
  func announce()
}

extension VIPDriver {
  func announce() {}
  func setNoticeRecipients(_ noticeRecipients: ReleaseNoticeRecipients) {}
}
