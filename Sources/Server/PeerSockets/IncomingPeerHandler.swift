internal import BinaryCodec
internal import Determinism
internal import NIOCore
internal import PeerProtocol
internal import RaftTypes

/// Handles an accepted peer connection: validates the handshake, then delivers frames to the hub.
final class IncomingPeerHandler: ChannelInboundHandler {
  typealias InboundIn = ByteBuffer

  private enum State {
    case awaitingHello(deadline: Scheduled<Void>?)
    case peer(PeerConnectionKey)
    case closed
  }

  /// Nil until the handshake succeeds.
  private(set) var hello: Handshake.Hello?
  /// Whether the peer has started a TLS handshake.
  var isEncrypted = false
  /// Whether the connection comes from a member's IP address. This affects only its priority.
  private(set) var isFromMemberHost = false
  /// The identity in the peer's certificate.
  private var verifiedPeer: VerifiedPeer?
  private let hub: PeerConnectionManager
  private var channel: (any Channel)?
  private var state = State.awaitingHello(deadline: nil)
  private var decoder = FrameDecoder(limit: Limits.handshakeBody)
  private var closeReason = ConnectionCloseReason()
  private var delivered = false
  private var hasReceived = false

  init(of hub: PeerConnectionManager) { self.hub = hub }

  /// `kvctl doctor` tests the path with a segment of zeros, which starts no handshake.
  static func isMTUProbe(_ start: ByteBuffer) -> Bool {
    start.readableBytes >= 512 && start.readableBytesView.allSatisfy { $0 == 0 }
  }

  func channelActive(context: ChannelHandlerContext) {
    channel = context.channel
    if let reason = hub.connectionRejection?(context.channel) {
      hub.endHandshake(self, reason)
      return close()
    }
    isFromMemberHost = hub.isMemberHost(remoteHost)
    guard hub.beginHandshake(self) else { return close() }
    let deadline = hub.eventLoop.assumeIsolated().scheduleTask(in: hub.timing.handshake.amount) {
      guard case .awaitingHello = self.state else { return }
      self.hub.endHandshake(self, "the handshake timed out")
      self.close()
    }
    state = .awaitingHello(deadline: deadline)
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    if case .closed = state { return }
    let bytes = unwrapInboundIn(data)
    hub.receivedBytes += UInt64(bytes.readableBytes)
    if !hasReceived, Self.isMTUProbe(bytes) { return disconnect() }
    hasReceived = true
    bytes.withUnsafeReadableBytes { decoder.feed($0) }
    do throws(PeerError) {
      while let raw = try nextFrame() {
        switch state {
        case .awaitingHello: handleHello(try Handshake.hello(raw))
        case .peer(let key):
          let isSigned = raw.kind == .lastWord && !isEncrypted
          try deliver(isSigned ? SignedAddressReleaseNotice(raw).frame : PeerFrame(raw), from: key)
        case .closed: return
        }
      }
    } catch {
      closeReason.recordProtocolError(error)
      hub.incoming(self, failed: error, as: key)
      context.close(promise: nil)
    }
  }

  func channelReadComplete(context: ChannelHandlerContext) { finishReading() }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    closeReason.recordError(error)
    context.close(promise: nil)
  }

  func channelInactive(context: ChannelHandlerContext) {
    finishReading()
    let old = state
    state = .closed
    channel = nil
    switch old {
    case .awaitingHello(let deadline):
      deadline?.cancel()
      hub.endHandshake(self, nil)
    case .peer(let key): hub.incomingClosed(self, key, reset: closeReason.isReset)
    case .closed: break
    }
  }

  /// Closes the connection without notifying the hub.
  func close() {
    if case .awaitingHello(let deadline) = state { deadline?.cancel() }
    state = .closed
    channel?.close(promise: nil)
    channel = nil
  }

  /// Closes this connection, because the peer has opened `successor`. If that starts TLS or changes
  /// a certificate, closing is delayed: the peer sends here until the new handshake completes.
  func close(replacedBy successor: IncomingPeerHandler) {
    guard let channel, successor.isEncrypted, hello?.identity == successor.hello?.identity,
      verifiedPeer?.certificate != successor.verifiedPeer?.certificate
        || hub.security?.isOutdated(channel) == true
    else { return close() }
    hub.eventLoop.assumeIsolated().scheduleTask(in: hub.timing.handshake.amount) { self.close() }
  }

  private func finishReading() {
    guard delivered else { return }
    delivered = false
    if case .peer = state { hub.finishedReading() }
  }

  private var key: PeerConnectionKey? {
    if case .peer(let key) = state { key } else { nil }
  }

  private func nextFrame() throws(PeerError) -> RawFrame? {
    if case .closed = state { nil } else { try decoder.next() }
  }

  /// Closes the connection. Unlike `close()`, this reports the disconnect to the
  /// `PeerConnectionManager`.
  func disconnect() { channel?.close(promise: nil) }

  /// Closes a connection that has not completed its handshake, and logs the reason.
  func reject(_ reason: String) {
    guard case .awaitingHello = state else { return }
    hub.endHandshake(self, "\(reason) (from \(remoteHost))")
    close()
  }

  /// At the limit of pending handshakes, a connection with the lowest priority is closed.
  var priority: Int { (isFromMemberHost ? 2 : 0) + (isEncrypted ? 1 : 0) }

  /// The remote IP address.
  var remoteHost: String { channel?.remoteAddress?.ipAddress ?? "an unknown address" }

  private func handleHello(_ hello: Handshake.Hello) {
    guard case .awaitingHello(let deadline) = state, let channel else { return }
    if isEncrypted {
      verifiedPeer = hub.security?.peer(on: channel)
      if let problem = hub.identityMismatch(hello, verifiedAs: verifiedPeer) {
        return reject(problem)
      }
    }
    deadline?.cancel()
    let response = hub.validate(hello, from: remoteHost, verifiedAs: verifiedPeer)
    var writer = ByteWriter()
    Handshake.write(response, to: &writer)
    // A write that fails delivers the remaining input and closes the channel before it returns.
    state = .closed
    let written = channel.writeAndFlush(ByteBuffer(bytes: writer.bytes))
    hub.endHandshake(self, nil)
    guard channel.isActive else { return }
    switch response {
    case .welcome:
      let key = PeerConnectionKey(peer: hello.identity.node, channel: hello.channel)
      self.hello = hello
      state = .peer(key)
      decoder.limit = Limits.frameBody
      if isEncrypted, hello.channel == .guarded {
        try? channel.pipeline.syncOperations.addHandler(
          AddressReleaseNoticeHandler(self), position: .first)
      }
      hub.incomingOpened(self, key, hello)
    case .refused:
      self.channel = nil
      written.assumeIsolated().whenComplete { _ in channel.close(promise: nil) }
    }
  }

  /// Handles a notice that the peer has released its floating IP. The peer's vipguard helper writes
  /// the notice in plaintext even on a TLS connection, so it is accepted only if it carries the
  /// peer's signature.
  func receiveReleaseNotice(_ bytes: ByteBuffer) {
    guard case .peer(let key) = state, let verifiedPeer, let cluster = hello?.identity.cluster
    else {
      return
    }
    bytes.withUnsafeReadableBytes { decoder.feed($0) }
    do throws(PeerError) {
      while let raw = try nextFrame() {
        let notice = try SignedAddressReleaseNotice(raw)
        let signed = SignedAddressReleaseNotice.signingInput(
          notice.frame, by: key.peer, of: cluster)
        guard verifiedPeer.verify(signed, notice.signature) else { throw .unexpected(.lastWord) }
        try deliver(notice.frame, from: key)
      }
    } catch {
      closeReason.recordProtocolError(error)
      hub.incoming(self, failed: error, as: key)
      channel?.close(promise: nil)
    }
    finishReading()
  }

  private func deliver(_ frame: PeerFrame, from key: PeerConnectionKey) throws(PeerError) {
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
