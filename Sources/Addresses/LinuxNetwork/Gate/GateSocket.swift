/// The connection to nf_tables that the gates of one thread may share. Closing one makes its thread
/// wait for the kernel, 10 ms and more, so it should outlive gates that come and go.
package final class GateSocket {
  private var socket: NetlinkSocket?

  /// It is opened by the first gate, in the network that its thread is in then.
  package init() {}

  func opened() throws(NetworkFault) -> NetlinkSocket {
    if let socket { return socket }
    let made = try NetlinkSocket(.netfilter)
    socket = made
    return made
  }
}
