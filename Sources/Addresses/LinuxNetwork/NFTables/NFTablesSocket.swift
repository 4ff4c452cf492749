/// A netfilter netlink socket that its users on one thread share. Closing it blocks for 10 ms or
/// more, so it is kept open.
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
