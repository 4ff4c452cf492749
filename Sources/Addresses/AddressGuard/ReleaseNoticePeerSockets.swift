import Glibc

/// Owns a socket descriptor received from another process, and closes it on deinitialization.
final class ReceivedSocketDescriptor {
  let descriptor: Int32

  init(_ descriptor: Int32) { self.descriptor = descriptor }

  deinit { close(descriptor) }
}

/// The peer sockets that kvnode passed most recently, shared by all its release notices. Keeping
/// older ones would hold open connections that kvnode has closed.
struct ReleaseNoticePeerSockets {
  var sockets: [ReceivedSocketDescriptor] = []

  /// Writes the notice without blocking. A peer that misses it waits for the lease to expire.
  func broadcast(_ notice: [UInt8]) {
    for socket in sockets {
      _ = send(socket.descriptor, notice, notice.count, Int32(MSG_NOSIGNAL | MSG_DONTWAIT))
    }
  }
}
