internal import BinaryCodec
internal import CProcess
internal import Glibc
internal import GuardProtocol
internal import NIOCore
internal import NIOPosix
internal import NodeRuntime

/// A Unix socket connection to the vipguard helper. Confined to the node's event loop.
package final class VIPGuardConnection {
  struct ConnectionError: Error, CustomStringConvertible {
    let description: String
  }

  private let descriptor: Int32
  private var channel: (any Channel)?
  private var isClosed = false
  private let loop: any EventLoop
  private let peerSockets: () -> [Int32]
  private var queue: [(bytes: [UInt8], withPeerSockets: Bool)] = []
  private var retry: Scheduled<Void>?
  private var hasSent = false
  /// Whether `onPacket` has returned at least once.
  private var hasReplied = false
  var onPacket: (GuardPacket<GuardReply>) -> Void = { _ in }
  /// Called once, with the reason for the disconnect.
  var onClose: (String) -> Void = { _ in }

  /// Connects without blocking. The caller must send the handshake.
  /// - Parameter peerSockets: the sockets to pass along with a release notice.
  init(to path: String, on loop: any EventLoop, peerSockets: @escaping () -> [Int32])
    throws(ConnectionError)
  {
    descriptor = try Self.connect(path)
    (self.loop, self.peerSockets) = (loop, peerSockets)
    let copy = dup(descriptor)
    guard copy >= 0 else {
      throw ConnectionError(
        description: "cannot open a socket to vipguard: \(String(cString: strerror(errno)))")
    }
    let this = NIOLoopBound(self, eventLoop: loop)
    NIOPipeBootstrap(group: loop)
      // The receive buffer must fit the largest packet, because a SOCK_SEQPACKET socket discards
      // the part of a packet that does not fit.
      .channelOption(
        .recvAllocator,
        value: FixedSizeRecvByteBufferAllocator(capacity: GuardProtocol.Limits.packetBytes)
      )
      .channelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          try channel.pipeline.syncOperations.addHandler(ReplyHandler(this.value))
        }
      }
      .takingOwnershipOfDescriptor(input: copy)
      .assumeIsolated()
      .whenComplete { result in
        switch result {
        case .success(let channel) where self.isClosed: channel.close(promise: nil)
        case .success(let channel): self.channel = channel
        case .failure(let error):
          Glibc.close(copy)
          // Deferred, because the caller may not have set `onClose` yet.
          loop.assumeIsolated().execute { self.end("cannot read from vipguard: \(error)") }
        }
      }
  }

  deinit { close(descriptor) }

  var isCongested: Bool { queue.count >= Limits.maxQueuedPackets / 4 }

  /// Sends the packet, now or when the socket has room. A failure is reported through `onClose`.
  func send(_ packet: GuardPacket<GuardRequest>, withPeerSockets: Bool) {
    queue += packet.encoded.map { ($0, withPeerSockets) }
    guard queue.count <= Limits.maxQueuedPackets else {
      return end("vipguard is not accepting messages; check whether it is hung")
    }
    sendQueued()
  }

  /// Only one packet is sent before the first reply. If vipguard rejected the connection with more
  /// of them unread, the kernel would report a reset instead of its explanation.
  private func sendQueued() {
    retry.take()?.cancel()
    while !isClosed, hasReplied || !hasSent, let (bytes, withPeerSockets) = queue.first {
      let sockets = withPeerSockets ? peerSockets() : []
      let count = min(sockets.count, GuardProtocol.Limits.releaseNoticeSockets)
      let sent = process_send_passing(descriptor, bytes, bytes.count, sockets, Int32(count))
      if sent == bytes.count {
        hasSent = true
        queue.removeFirst()
      } else if sent != -Int(EAGAIN), count > 0 {
        // Without the notice, the next holder only has to wait for the lease to end.
        queue[0].withPeerSockets = false
      } else {
        // If the socket has closed, the reader finds out, with vipguard's reason.
        retry = loop.schedule(after: Limits.sendRetryInterval) { [weak self] in self?.sendQueued() }
        return
      }
    }
  }

  /// Closes the connection, which makes vipguard release all addresses acquired through it.
  /// `onClose` is not called.
  func disconnect() {
    guard !isClosed else { return }
    isClosed = true
    // Unlike close(2), this ends the connection for duplicated descriptors too.
    shutdown(descriptor, Int32(SHUT_RDWR))
    channel?.close(promise: nil)
    channel = nil
  }

  private func end(_ reason: String) {
    guard !isClosed else { return }
    disconnect()
    onClose(reason)
  }

  private func read(_ packet: Bytes) {
    guard !isClosed else { return }
    if case .unusable(let reason)? = try? GuardReply(packet: packet) { return end(reason) }
    do {
      onPacket(try GuardPacket(decoding: packet))
      hasReplied = true
      sendQueued()
    } catch {
      end(
        """
        invalid message from vipguard: \(error); check that vipguard and kvnode are the same \
        version
        """
      )
    }
  }

  package static func isListening(at path: String) -> Bool {
    guard let descriptor = try? connect(path) else { return false }
    close(descriptor)
    return true
  }

  private static func connect(_ path: String) throws(ConnectionError) -> Int32 {
    var address = sockaddr_un()
    address.sun_family = sa_family_t(AF_UNIX)
    let name = Array(path.utf8)
    guard name.count < MemoryLayout.size(ofValue: address.sun_path) else {
      throw ConnectionError(
        description:
          "socket path \(path) is too long; set vip.guard to a path shorter than 108 bytes")
    }
    withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: name) }
    let kind = SOCK_SEQPACKET.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue
    let descriptor = socket(AF_UNIX, Int32(kind), 0)
    let result = withUnsafePointer(to: address) { pointer in
      pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
        Glibc.connect(descriptor, $0, socklen_t(MemoryLayout<sockaddr_un>.size))
      }
    }
    guard descriptor >= 0, result == 0 else {
      let code = errno
      if descriptor >= 0 { close(descriptor) }
      throw ConnectionError(description: errorMessage(code, path))
    }
    return descriptor
  }

  private static func errorMessage(_ code: Int32, _ path: String) -> String {
    switch code {
    case ENOENT, ECONNREFUSED: "no vipguard listens at \(path) (vip.guard): start vipguard"
    case EACCES: "permission denied on \(path) (vip.guard); start vipguard with --uid \(getuid())"
    case EAGAIN:
      """
      vipguard at \(path) is not accepting connections; check whether the process is stopped \
      or hung
      """
    case _: "\(path) (vip.guard): \(String(cString: strerror(code)))"
    }
  }

  private final class ReplyHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    private let link: VIPGuardConnection

    init(_ link: VIPGuardConnection) { self.link = link }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      link.read(Array(unwrapInboundIn(data).readableBytesView)[...])
    }

    func channelInactive(context: ChannelHandlerContext) {
      link.end("vipguard closed the connection")
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
      link.end("the connection to vipguard failed: \(error)")
    }
  }
}
