import BinaryCodec
import CProcess
import Glibc
import GuardProtocol
import NIOCore
import NIOPosix

/// A Unix socket connection to the vipguard helper. Confined to the node's event loop.
final class VIPGuardConnection {
  struct ConnectionError: Error, CustomStringConvertible {
    let description: String
  }

  private let descriptor: Int32
  private var channel: (any Channel)?
  private var isClosed = false
  /// Called on the event loop for each reply.
  private let onReply: (GuardReply) -> Void
  /// Called once on the event loop, with the reason for the disconnect.
  private let onClose: (String) -> Void

  /// Connects to vipguard's Unix socket without blocking. The caller must send the handshake.
  init(
    to path: String, on loop: any EventLoop, onReply: @escaping (GuardReply) -> Void,
    onClose: @escaping (String) -> Void
  ) throws(ConnectionError) {
    descriptor = try Self.connect(path)
    self.onReply = onReply
    self.onClose = onClose
    let copy = dup(descriptor)
    guard copy >= 0 else {
      close(descriptor)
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
          self.end("cannot read from vipguard: \(error)")
        }
      }
  }

  deinit { close(descriptor) }

  /// Sends a request to vipguard. Returns false if the send buffer is full or the socket is closed.
  /// A closed socket is also reported through `onClose`.
  ///
  /// - Parameter sockets: File descriptors to pass to vipguard. The caller keeps ownership.
  func send(_ request: GuardRequest, passing sockets: [Int32] = []) -> Bool {
    guard !isClosed else { return false }
    let packet = request.bytes
    let sent = process_send_passing(
      descriptor, packet, packet.count, sockets, Int32(sockets.count))
    return sent == packet.count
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

  private func read(_ packet: Bytes) -> GuardReply? {
    do {
      return try GuardReply(packet: packet)
    } catch {
      end(
        """
        invalid message from vipguard: \(error); check that vipguard and kvnode are the same \
        version
        """
      )
      return nil
    }
  }

  static func isListening(at path: String) -> Bool {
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
      let packet = unwrapInboundIn(data)
      guard !link.isClosed, let reply = link.read(Array(packet.readableBytesView)[...]) else {
        return
      }
      link.onReply(reply)
    }

    func channelInactive(context: ChannelHandlerContext) {
      link.end("vipguard closed the connection")
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
      link.end("the connection to vipguard failed: \(error)")
    }
  }
}
