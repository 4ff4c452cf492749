internal import ClientConnections
internal import Glibc

/// A connection on its way to an I/O thread, which must either adopt or reset it.
struct AcceptedSocket: Sendable {
  let descriptor: Int32
  let permit: ConnectionPermit
  /// The client's address, which the connection counts against while it waits. Otherwise an address
  /// could fill a busy node's reserve, and still seem to have few connections.
  let account: ClientAccount

  func reset() {
    TCPSocket(descriptor: descriptor).resetOnClose()
    close(descriptor)
  }
}
