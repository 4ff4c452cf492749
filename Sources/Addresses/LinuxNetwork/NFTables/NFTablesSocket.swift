/// An nf_tables netlink socket shared by all `AddressFence` objects on one thread. Closing the
/// socket blocks for 10 ms or more, so it should be kept open rather than closed with each fence.
package final class NFTablesSocket {
  private var socket: NetlinkSocket?

  /// The socket is opened on first use, in the calling thread's network namespace.
  package init() {}

  func opened() throws(NetworkError) -> NetlinkSocket {
    if let socket { return socket }
    let created = try NetlinkSocket(.netfilter)
    socket = created
    return created
  }
}
