internal import BinaryCodec
internal import Determinism
internal import NIOCore
internal import PeerProtocol
internal import RaftTypes

/// One accepted connection: a stranger until its hello is judged, then a peer's source of frames.
final class IncomingHandler: ChannelInboundHandler {
  typealias InboundIn = ByteBuffer

  private enum State {
    case stranger(deadline: Scheduled<Void>?)
    case peer(LinkKey)
    case closed
  }

  /// What the peer said first; nil while it is a stranger.
  private(set) var hello: Handshake.Hello?
  /// Whether the peer has begun to speak TLS.
  var isEncrypted = false
  /// Whose certificate it has shown.
  private var proven: ProvenPeer?
  private let hub: PeerHub
  private var channel: (any Channel)?
  private var state = State.stranger(deadline: nil)
  private var decoder = FrameDecoder(limit: Limits.handshakeBody)
  private var ending = ConnectionEnding()
  private var delivered = false

  init(of hub: PeerHub) { self.hub = hub }

  func channelActive(context: ChannelHandlerContext) {
    channel = context.channel
    guard hub.strangerCame(self) else { return close() }
    let deadline = hub.eventLoop.assumeIsolated().scheduleTask(in: hub.timing.handshake.amount) {
      guard case .stranger = self.state else { return }
      self.hub.strangerLeft(self, "the handshake timed out")
      self.close()
    }
    state = .stranger(deadline: deadline)
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    if case .closed = state { return }
    let bytes = unwrapInboundIn(data)
    hub.receivedBytes += UInt64(bytes.readableBytes)
    bytes.withUnsafeReadableBytes { decoder.feed($0) }
    do throws(PeerFault) {
      while let raw = try nextFrame() {
        switch state {
        case .stranger: greet(try Handshake.hello(raw))
        case .peer(let key):
          let isSigned = raw.kind == .lastWord && !isEncrypted
          try deliver(isSigned ? LastWord(raw).frame : PeerFrame(raw), from: key)
        case .closed: return
        }
      }
    } catch {
      ending.refused(error)
      hub.incoming(self, faulted: error, as: key)
      context.close(promise: nil)
    }
  }

  func channelReadComplete(context: ChannelHandlerContext) { finishReading() }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    ending.failed(error)
    context.close(promise: nil)
  }

  func channelInactive(context: ChannelHandlerContext) {
    finishReading()
    let old = state
    state = .closed
    channel = nil
    switch old {
    case .stranger(let deadline):
      deadline?.cancel()
      hub.strangerLeft(self, nil)
    case .peer(let key): hub.incomingClosed(self, key, reset: ending.isReset)
    case .closed: break
    }
  }

  /// Ends the connection without telling the hub.
  func close() {
    if case .stranger(let deadline) = state { deadline?.cancel() }
    state = .closed
    channel?.close(promise: nil)
    channel = nil
  }

  private func finishReading() {
    guard delivered else { return }
    delivered = false
    if case .peer = state { hub.finishedReading() }
  }

  private var key: LinkKey? {
    if case .peer(let key) = state { key } else { nil }
  }

  private func nextFrame() throws(PeerFault) -> RawFrame? {
    if case .closed = state { nil } else { try decoder.next() }
  }

  /// Ends the connection; the hub hears of it as of any other end.
  func hangUp() { channel?.close(promise: nil) }

  /// Ends the connection of a stranger, and says why.
  func refuse(_ reason: String) {
    guard case .stranger = state else { return }
    hub.strangerLeft(self, "\(reason) (from \(place))")
    close()
  }

  /// The remote IP address, for the log.
  var place: String { channel?.remoteAddress?.ipAddress ?? "an unknown address" }

  private func greet(_ hello: Handshake.Hello) {
    guard case .stranger(let deadline) = state, let channel else { return }
    if isEncrypted {
      proven = hub.security?.peer(on: channel)
      if let doubt = hub.doubt(hello, shownBy: proven) { return refuse(doubt) }
    }
    deadline?.cancel()
    let answer = hub.judge(hello, from: place, shownBy: proven)
    var writer = ByteWriter()
    Handshake.write(answer, to: &writer)
    let written = channel.writeAndFlush(ByteBuffer(bytes: writer.bytes))
    hub.strangerLeft(self, nil)
    switch answer {
    case .welcome:
      let key = LinkKey(peer: hello.identity.node, channel: hello.channel)
      self.hello = hello
      state = .peer(key)
      decoder.limit = Limits.frameBody
      if isEncrypted, hello.channel == .guarded {
        try? channel.pipeline.syncOperations.addHandler(LastWordHandler(self), position: .first)
      }
      hub.incomingOpened(self, key, hello)
    case .refused:
      state = .closed
      self.channel = nil
      written.assumeIsolated().whenComplete { _ in channel.close(promise: nil) }
    }
  }

  /// The guard of a node that encrypts says something in the open; its node has signed it.
  func hearLastWord(_ bytes: ByteBuffer) {
    guard case .peer(let key) = state, let proven, let cluster = hello?.identity.cluster else {
      return
    }
    bytes.withUnsafeReadableBytes { decoder.feed($0) }
    do throws(PeerFault) {
      while let raw = try nextFrame() {
        let word = try LastWord(raw)
        let signed = LastWord.signed(word.frame, by: key.peer, of: cluster)
        guard proven.signed(signed, word.signature) else { throw .unexpected(.lastWord) }
        try deliver(word.frame, from: key)
      }
    } catch {
      ending.refused(error)
      hub.incoming(self, faulted: error, as: key)
      channel?.close(promise: nil)
    }
    finishReading()
  }

  private func deliver(_ frame: PeerFrame, from key: LinkKey) throws(PeerFault) {
    if case .raft(let envelope) = frame {
      guard envelope.from == key.peer, envelope.to == hub.view.identity.node else {
        throw .misdirected(from: envelope.from, to: envelope.to)
      }
      guard frame.channel == key.channel else { throw .unexpected(.raft) }
    }
    delivered = true
    hub.deliver(frame, from: key.peer, of: hello?.identity.cluster)
  }
}
