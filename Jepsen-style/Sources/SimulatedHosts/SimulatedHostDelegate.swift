package import AddressHosting

/// Connects hosts, identified by index, to their replicas. No method may call back into the host.
package protocol SimulatedHostDelegate: AnyObject {
  func host(_ index: Int, reports report: HostingReport)
  /// The guard writes to kvnode's peer connections.
  func host(_ index: Int, sends notice: ReleaseNotice)
  /// The wait for the guard's first verdict, or for a release of the VIP, has ended.
  func hostStoppedBlocking(_ index: Int)
}
