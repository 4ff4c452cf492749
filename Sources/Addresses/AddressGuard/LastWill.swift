import Glibc

/// A descriptor that another process handed over; closed with its owner.
final class PassedSocket {
  let descriptor: Int32

  init(_ descriptor: Int32) { self.descriptor = descriptor }

  deinit { close(descriptor) }
}

/// The connections to a node's peers, which all its last wills share: as they were passed last.
final class Heirs {
  var sockets: [PassedSocket] = []
}

/// What a node wants its peers to hear when it can speak no more. The guard does not know what it
/// says, nor who they are.
struct LastWill {
  private let bytes: [UInt8]
  private let heirs: Heirs

  init(_ bytes: [UInt8], to heirs: Heirs) {
    self.bytes = bytes
    self.heirs = heirs
  }

  /// Writes it to every peer that takes it at once; nobody is waited for.
  func speak() {
    for socket in heirs.sockets {
      _ = send(socket.descriptor, bytes, bytes.count, Int32(MSG_NOSIGNAL | MSG_DONTWAIT))
    }
  }
}
