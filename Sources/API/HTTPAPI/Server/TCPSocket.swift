internal import Glibc
internal import NIOCore

/// The kernel's state of a channel's socket, which NIO does not report. A value must not be stored,
/// because the channel may close the descriptor.
struct TCPSocket {
  private let descriptor: NIOBSDSocket.Handle

  /// Nil if the channel is closed or has no socket.
  init?(_ channel: (any Channel)?) {
    let descriptor = try? channel?.pipeline.syncOperations.withUnsafeTransportIfAvailable(
      of: NIOBSDSocket.Handle.self
    ) { $0 }
    guard let descriptor else { return nil }
    self.descriptor = descriptor
  }

  var hasUnreadInput: Bool {
    var count: Int32 = 0
    return ioctl(descriptor, UInt(FIONREAD), &count) != 0 || count > 0
  }

  /// Whether a listener has a connection to accept.
  var hasBacklog: Bool {
    var entry = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
    return poll(&entry, 1, 0) != 0
  }

  /// Whether the peer has acknowledged all data. The count includes a FIN, whose acknowledgment is
  /// usually delayed and not worth waiting for.
  var isAcknowledged: Bool {
    var count: Int32 = 0
    return ioctl(descriptor, UInt(TIOCOUTQ), &count) == 0 && count <= 1
  }

  /// Whether the socket silently drops packets with a TTL below 255 (RFC 5082), which is nearly all
  /// of them. A listener then ignores SYNs but completes the handshakes that have begun; those
  /// connections inherit the setting. A BPF filter would be exact, but recent kernels deny it to
  /// unprivileged processes.
  var dropsPackets: Bool {
    get {
      var (minimum, size) = (Int32(0), socklen_t(MemoryLayout<Int32>.size))
      return getsockopt(descriptor, Int32(IPPROTO_IP), IP_MINTTL, &minimum, &size) != 0
        || minimum > 0
    }
    nonmutating set {
      var minimum: Int32 = newValue ? 255 : 0
      let size = socklen_t(MemoryLayout<Int32>.size)
      // An IPv6 socket may serve both families. An IPv4 socket rejects the second option.
      setsockopt(descriptor, Int32(IPPROTO_IP), IP_MINTTL, &minimum, size)
      setsockopt(descriptor, Int32(IPPROTO_IPV6), IPV6_MINHOPCOUNT, &minimum, size)
    }
  }
}
