import Glibc

/// A netlink(7) socket. No method waits for a reply: the kernel processes a request during
/// sendto(2), so the replies are already queued when that call returns.
final class NetlinkSocket {
  /// linux/netlink.h: NETLINK_ROUTE, NETLINK_SOCK_DIAG, NETLINK_NETFILTER.
  enum Family: Int32 {
    case route = 0
    case socketDiagnostics = 4
    case netfilter = 12
  }

  let descriptor: Int32
  private var sequence: UInt32 = 0
  private var buffer = [UInt8](repeating: 0, count: Limits.datagram)

  /// - Parameter groups: the RTMGRP_ multicast groups to subscribe to.
  /// - Parameter port: the port ID to bind to, or zero to let the kernel choose.
  init(_ family: Family, groups: UInt32 = 0, port: UInt32 = 0) throws(NetworkError) {
    descriptor = socket(
      AF_NETLINK, Int32(SOCK_RAW.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue),
      family.rawValue)
    guard descriptor >= 0 else { throw .system("open a netlink socket", errno) }
    // struct sockaddr_nl: family, padding, port, groups.
    let address =
      ByteOrder.host(UInt16(AF_NETLINK)) + [0, 0] + ByteOrder.host(port)
      + ByteOrder.host(groups)
    guard withSocketAddress(address, { bind(descriptor, $0, $1) }) == 0 else {
      throw .system("bind a netlink socket", errno)
    }
    // SOL_NETLINK, NETLINK_CAP_ACK: an error must not quote its request, which may exceed `buffer`.
    _ = setsockopt(descriptor, 270, 10, ByteOrder.host(Int32(1)), 4)
  }

  deinit { close(descriptor) }

  /// The port ID, which also appears in the notifications that this socket's requests cause.
  func port() throws(NetworkError) -> UInt32 {
    var address = sockaddr()
    var length = socklen_t(MemoryLayout<sockaddr>.size)
    guard getsockname(descriptor, &address, &length) == 0 else {
      throw .system("read a netlink socket's port", errno)
    }
    return withUnsafeBytes(of: address) { $0.loadUnaligned(fromByteOffset: 4, as: UInt32.self) }
  }

  /// Passes the queued notifications to `body`. Returns false if some were lost or remain unread.
  func readNotifications(_ body: (NetlinkReply) -> Void) -> Bool {
    var isComplete = true
    for _ in 0..<Limits.maxEventsPerRead {
      do {
        guard let replies = try receive("read notifications") else { return isComplete }
        replies.forEach(body)
      } catch {
        isComplete = false
      }
    }
    return false
  }

  /// Sends the messages as one datagram and reads their acknowledgements. Throws the first error,
  /// in which case an nf_tables batch has had no effect.
  func request(_ messages: [NetlinkMessage], _ operation: String) throws(NetworkError) {
    let sequences = try send(messages, operation)
    let count = messages.filter(\.requestsAcknowledgement).count
    var acknowledgements = NetlinkAckTracker(to: sequences, expecting: count)
    while let replies = try receive(operation) {
      for reply in replies { acknowledgements.record(reply) }
    }
    try acknowledgements.validate(operation)
  }

  /// Sends a query and returns its single reply. Throws if the reply is an error.
  func get(_ query: NetlinkMessage, _ operation: String) throws(NetworkError) -> NetlinkReply {
    let sequences = try send([query], operation)
    while let replies = try receive(operation) {
      for reply in replies where sequences.contains(reply.sequence) {
        if let code = reply.code, code != 0 { throw .system(operation, code) }
        return reply
      }
    }
    throw .invalidResponse(operation: operation)
  }

  /// Returns all replies to a dump request, restarting if the list changes meanwhile.
  func dump(_ message: NetlinkMessage, _ operation: String) throws(NetworkError) -> [NetlinkReply] {
    for _ in 0..<Limits.dumpAttempts {
      if let replies = try dumpOnce(message, operation) { return replies }
    }
    throw .invalidResponse(operation: operation)
  }

  private func dumpOnce(
    _ message: NetlinkMessage, _ operation: String
  ) throws(NetworkError) -> [NetlinkReply]? {
    let sequences = try send([message], operation)
    var all: [NetlinkReply] = []
    var isConsistent = true
    while let replies = try receive(operation) {
      for reply in replies where sequences.contains(reply.sequence) {
        isConsistent = isConsistent && !reply.wasInterrupted
        guard let code = reply.code else {
          all.append(reply)
          continue
        }
        if code != 0 { throw .system(operation, code) }
        return isConsistent ? all : nil
      }
    }
    throw .invalidResponse(operation: operation)
  }

  /// The next datagram, or nil if none is queued. Throws `refused` with ENOBUFS after a receive
  /// buffer overrun.
  func receive(_ operation: String) throws(NetworkError) -> [NetlinkReply]? {
    while true {
      var sender = [UInt8](repeating: 0, count: 12)
      var senderLength = socklen_t(sender.count)
      let count = sender.withUnsafeMutableBytes { sender in
        buffer.withUnsafeMutableBytes { buffer in
          recvfrom(
            descriptor, buffer.baseAddress, buffer.count, Int32(MSG_TRUNC),
            sender.baseAddress?.assumingMemoryBound(to: sockaddr.self), &senderLength)
        }
      }
      guard count >= 0 else {
        let code = errno
        if code == EINTR { continue }
        if code == EAGAIN { return nil }
        throw .system(operation, code)
      }
      // Ignore datagrams that do not come from the kernel (port ID 0), because other processes can
      // also send to a netlink socket.
      guard ByteOrder.host(sender[...], at: 4, as: UInt32.self) == 0 else { continue }
      guard count <= buffer.count, let replies = NetlinkReply.all(in: Array(buffer[..<count]))
      else { throw .invalidResponse(operation: operation) }
      return replies
    }
  }

  /// Sends the messages as one datagram, and returns their sequence numbers.
  func send(
    _ messages: [NetlinkMessage], _ operation: String
  ) throws(NetworkError) -> ClosedRange<UInt32> {
    // Discard replies left unread by an earlier call.
    while try receive(operation) != nil {}
    if sequence > .max - UInt32(messages.count) - 1 { sequence = 0 }
    let first = sequence + 1
    var bytes: [UInt8] = []
    for message in messages {
      sequence += 1
      bytes += message.encoded(sequence)
    }
    let sent = bytes.withUnsafeBytes { bytes in
      Glibc.send(descriptor, bytes.baseAddress, bytes.count, 0)
    }
    guard sent == bytes.count else { throw .system(operation, errno) }
    return first...sequence
  }
}

/// Calls `body` with the bytes as a `sockaddr` pointer.
func withSocketAddress<Result>(
  _ bytes: [UInt8], _ body: (UnsafePointer<sockaddr>?, socklen_t) -> Result
) -> Result {
  bytes.withUnsafeBytes { raw in
    body(raw.baseAddress?.assumingMemoryBound(to: sockaddr.self), socklen_t(raw.count))
  }
}
