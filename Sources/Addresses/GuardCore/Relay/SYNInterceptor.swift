package import NetworkTypes

/// The kernel operations of `SYNRelay`. None of them blocks.
package protocol SYNInterceptor: AnyObject {
  /// Sets the addresses whose incoming SYNs are copied, before any firewall sees them.
  func capture(_ addresses: [IPAddress]) throws(HostNetworkError)
  /// Sets the addresses whose SYNs from other hosts are dropped. Other packets are not affected.
  func block(_ addresses: [IPAddress]) throws(HostNetworkError)
  /// Reads a bounded number of frames, oldest first. They may include SYNs to other addresses.
  /// - Returns: one element for each frame, nil if that frame cannot be relayed.
  func read() throws(HostNetworkError) -> (frames: [CapturedSYN?], hasMore: Bool)
  func relay(_ syn: CapturedSYN, to holder: HardwareAddress, on link: HostObservation.Link)
    throws(HostNetworkError)
  /// Sends the SYN's client a tickle ACK, to which Linux responds by repeating the SYN at once.
  /// Sends nothing while the fence is closed.
  func tickleClient(of syn: CapturedSYN, on link: HostObservation.Link) throws(HostNetworkError)
  /// Does the same for this host's own sockets that are connecting to one of the addresses.
  func tickleLocalClients(of addresses: [IPAddress]) throws(HostNetworkError)
}
