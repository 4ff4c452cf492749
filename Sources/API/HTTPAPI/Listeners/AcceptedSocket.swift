internal import Glibc

/// A connection on its way to an I/O thread, which must either adopt or reset it.
struct AcceptedSocket: Sendable {
  let descriptor: Int32
  let permit: ConnectionPermit

  func reset() {
    TCPSocket(descriptor: descriptor).resetOnClose()
    close(descriptor)
  }
}
