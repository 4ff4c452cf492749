import Glibc

/// Owns a socket descriptor received from another process, and closes it on deinitialization.
final class ReceivedSocketDescriptor {
  let descriptor: Int32

  init(_ descriptor: Int32) { self.descriptor = descriptor }

  deinit { close(descriptor) }
}

/// The peer sockets that kvnode passed most recently, shared by all its release notices.
final class ReleaseNoticePeerSockets {
  var sockets: [ReceivedSocketDescriptor] = []
}

/// Opaque bytes that the guard sends to a node's peers after the node dies.
struct AddressReleaseNotice {
  private let bytes: [UInt8]
  private let noticeSockets: ReleaseNoticePeerSockets

  init(_ bytes: [UInt8], to noticeSockets: ReleaseNoticePeerSockets) {
    self.bytes = bytes
    self.noticeSockets = noticeSockets
  }

  /// Writes the notice to every peer without blocking.
  func broadcast() {
    for socket in noticeSockets.sockets {
      _ = send(socket.descriptor, bytes, bytes.count, Int32(MSG_NOSIGNAL | MSG_DONTWAIT))
    }
  }
}
