/// An nf_tables socket shared by the fences of one thread. Closing it blocks for 10 ms or more, so
/// it should outlive individual fences.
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
