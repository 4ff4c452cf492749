internal import Glibc
internal import NIOCore

/// The kernel's state of a channel's socket, which NIO does not report. A value is valid only until
/// the channel closes the descriptor.
struct TCPSocket {
  let descriptor: NIOBSDSocket.Handle

  init(descriptor: NIOBSDSocket.Handle) { self.descriptor = descriptor }

  /// Nil if the channel is closed or has no socket.
  init?(_ channel: (any Channel)?) {
    let descriptor = try? channel?.pipeline.syncOperations.withUnsafeTransportIfAvailable(
      of: NIOBSDSocket.Handle.self
    ) { $0 }
    guard let descriptor else { return nil }
    self.descriptor = descriptor
  }

  /// Returns a descriptor that outlives the channel, or nil if the process has none left.
  func duplicate() -> NIOBSDSocket.Handle? {
    let copy = fcntl(descriptor, F_DUPFD_CLOEXEC, 0)
    return copy >= 0 ? copy : nil
  }

  /// With SO_LINGER 0, a close sends a reset and discards unsent data (socket(7)).
  func resetOnClose() {
    var option = linger(l_onoff: 1, l_linger: 0)
    setsockopt(descriptor, SOL_SOCKET, SO_LINGER, &option, socklen_t(MemoryLayout<linger>.size))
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
