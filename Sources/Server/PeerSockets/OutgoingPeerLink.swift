internal import BinaryCodec
internal import Determinism
internal import Glibc
internal import LoopEnvironment
internal import NIOCore
internal import NIOPosix
import NameResolution
internal import PeerProtocol
internal import RaftTypes

/// An outgoing connection to one peer for one kind of traffic (`PeerChannelKind`), with automatic
/// reconnection.
///
/// It is owned by the `PeerConnectionManager` and confined to the manager's event loop. The peer
/// sends nothing on this connection except the handshake response.
final class OutgoingPeerLink {
  private enum State {
    /// Waiting for the next connection attempt.
    case backingOff(Scheduled<Void>)
    /// Looking up the name or connecting.
    case dialing
    /// The hello was sent and its response is pending.
    case handshaking(any Channel, deadline: Scheduled<Void>)
    case open(any Channel, since: NIODeadline)
    /// Final state: the peer was removed or the hub is closed.
    case stopped
  }

  private(set) var member: Member
  /// The member's previous address, if its address has changed. Connection attempts alternate
  /// between the old and new addresses, because the member may not have moved yet or the new
  /// address may be wrong. The handshake verifies which node was reached.
  private var previousAddress: String?
  private var triesPreviousAddress = false
  let channelKind: PeerChannelKind
  private let hub: PeerConnectionManager
  private var state = State.dialing
  private var outbox = Outbox()
  private var backOff: ExponentialBackoff
  private var addresses: [SocketAddress] = []
  /// The IP addresses that the member's name last resolved to.
  private var resolvedHosts: [String] = []
  /// The member's last source IP address. NAT or routing can make it differ from `resolvedHosts`.
  var sourceHost: String?
  private var lastFailure: PeerLinkError?
  /// Whether the next connection attempt uses plaintext. If both plaintext and TLS are allowed,
  /// attempts alternate between them.
  private var triesPlain = false
  private(set) var isEncrypted = false
  /// The identity in the last successful handshake response.
  private var responder: Handshake.Identity?

  init(to member: Member, _ channelKind: PeerChannelKind, of hub: PeerConnectionManager) {
    self.member = member
    self.channelKind = channelKind
    self.hub = hub
    backOff = ExponentialBackoff(from: hub.timing.minBackoff, to: hub.timing.maxBackoff)
  }

  var counters: Outbox.FrameCounters { outbox.counters }
  var waitingBytes: Int { outbox.queuedDataBytes }
  var isOpen: Bool {
    if case .open = state { true } else { false }
  }
  /// Whether the connection is open, but is plaintext or has an outdated certificate.
  var isOutdated: Bool {
    guard case .open(let channel, since: _) = state else { return false }
    return !isEncrypted || hub.security?.isOutdated(channel) == true
  }
  /// The identity of the connected peer, or nil while disconnected.
  var remoteIdentity: Handshake.Identity? { isOpen ? responder : nil }
  /// The open connection's socket. The channel owns it, so do not close it.
  var socket: CInt? {
    guard case .open(let channel, since: _) = state else { return nil }
    return try? channel.pipeline.syncOperations.withUnsafeTransportIfAvailable(
      of: NIOBSDSocket.Handle.self
    ) { $0 }
  }

  /// Reads TCP_INFO (tcp(7)). Nil without a connection, and before Linux 4.19.
  var segmentCounts: SegmentCounts? {
    // glibc's `tcp_info` ends too early. These are the words `tcpi_total_retrans`,
    // `tcpi_data_segs_out` and `tcpi_dsack_dups` of linux/tcp.h.
    let (retransmitted, sent, duplicates) = (25, 39, 54)
    var words = [UInt32](repeating: 0, count: duplicates + 1)
    var size = socklen_t(words.count * 4)
    guard let socket, getsockopt(socket, Int32(IPPROTO_TCP), TCP_INFO, &words, &size) == 0,
      size == words.count * 4
    else { return nil }
    let lost = words[retransmitted] - min(words[retransmitted], words[duplicates])
    return SegmentCounts(sent: UInt64(words[sent]), lost: UInt64(lost))
  }

  /// Whether `host` is a known IP address of the member.
  func isMemberHost(_ host: String) -> Bool {
    // A dual-stack listener reports IPv4 peers as IPv4-mapped addresses (RFC 4291, 2.5.5.2).
    host == sourceHost || resolvedHosts.contains(String(host.trimmingPrefix("::ffff:")))
  }

  // MARK: Dialing

  func dial() {
    state = .dialing
    let endpoint = triesPreviousAddress ? previousAddress ?? member.peerAddress : member.peerAddress
    guard let address = PeerAddress(endpoint) else {
      return fail(unreachable("the address is not in host:port format"))
    }
    // Try one resolved address per attempt, and resolve again once all have been tried.
    guard addresses.isEmpty else { return connect(to: addresses.removeFirst()) }
    let lookup = NameResolver.shared.addresses(
      of: address.host, port: address.port, on: hub.eventLoop)
    lookup.assumeIsolated().whenComplete {
      guard case .dialing = self.state else { return }
      switch $0 {
      case .success(let found):
        self.resolvedHosts = found.compactMap(\.ipAddress)
        self.addresses = Array(found.dropFirst())
        self.connect(to: found[0])
      case .failure(let error): self.fail(self.unreachable(error.shortDescription))
      }
    }
  }

  private func connect(to address: SocketAddress) {
    let encryption: (any ChannelHandler)?
    do {
      encryption = triesPlain ? nil : try hub.security?.makeClientHandler()
    } catch {
      return fail(unreachable("cannot start TLS: \(error.shortDescription)"))
    }
    isEncrypted = encryption != nil
    let handlers = NIOLoopBound(
      (encryption, OutgoingPeerHandler(for: self)), eventLoop: hub.eventLoop)
    var bootstrap = ClientBootstrap(group: hub.eventLoop)
      .connectTimeout(hub.timing.connect.amount)
      .channelOption(.writeBufferWaterMark, value: SocketOptions.waterMark)
      .channelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          let pipeline = channel.pipeline.syncOperations
          if let encryption = handlers.value.0 { try pipeline.addHandler(encryption) }
          try pipeline.addHandler(handlers.value.1)
        }
      }
    for (option, value) in SocketOptions.connection(hub.timing) {
      bootstrap = bootstrap.channelOption(option, value: value)
    }
    bootstrap.connect(to: address).assumeIsolated().whenFailure {
      guard case .dialing = self.state else { return }
      self.fail(self.unreachable($0.shortDescription + self.loopbackHint(at: address)))
    }
  }

  /// Returns a hint for the error message if the peer's host name resolved to a loopback address.
  /// OS installers often add such a mapping to /etc/hosts.
  private func loopbackHint(at address: SocketAddress) -> String {
    guard let found = address.ipAddress, found.hasPrefix("127.") || found == "::1",
      let host = PeerAddress(member.peerAddress)?.host, host != found, !host.contains("localhost")
    else { return "" }
    return " (\(host) resolves to \(found) on this machine: see /etc/hosts)"
  }

  private func unreachable(_ reason: String) -> PeerLinkError {
    .unreachable("\(member.peerAddress): \(reason)")
  }

  /// Whether this link targets the same node and disk as `other`, regardless of address or role.
  func connects(to other: Member) -> Bool {
    member.id == other.id && member.incarnation == other.incarnation
  }

  /// Uses the member's new address for future connection attempts. An open connection is kept,
  /// because the membership may be updated while the member is still running at its old address.
  func updateAddress(_ moved: Member) {
    let old = member.peerAddress
    member = moved
    guard moved.peerAddress != old else { return }
    previousAddress = old
    triesPreviousAddress = false
    addresses = []
    retryNow()
  }

  /// Skips the remaining backoff, for example because the peer has just connected to this node.
  func retryNow() {
    guard case .backingOff(let task) = state else { return }
    task.cancel()
    dial()
  }

  // Schedules a retry after a failed attempt or a lost connection.
  private func fail(_ failure: PeerLinkError) {
    guard !hub.abandonReplacement(self) else { return }
    // Failures at the previous address are not reported.
    let shouldReport = !triesPreviousAddress
    if addresses.isEmpty { triesPreviousAddress = previousAddress != nil && !triesPreviousAddress }
    guard scheduleRetry(after: failure), shouldReport else { return }
    report(failure)
  }

  private func scheduleRetry(after failure: PeerLinkError) -> Bool {
    switch failure {
    case .refused, .unexpectedPeer: backOff.useMaxDelay()
    case .unreachable: break
    }
    if case .stopped = state { return false }
    let delay = hub.jitter { self.backOff.next(&$0) }
    state = .backingOff(
      hub.eventLoop.scheduleTimer(in: delay.amount) { self.dial() })
    return true
  }

  // Report only when the reason changes, so that a long outage logs one line.
  private func report(_ failure: PeerLinkError) {
    guard failure != lastFailure else { return }
    lastFailure = failure
    hub.link(self, failed: failure)
  }

  /// Stops the link permanently.
  /// - Returns: the unsent requests.
  func stop() -> [PeerFrame] {
    let old = state
    state = .stopped
    switch old {
    case .backingOff(let task): task.cancel()
    case .dialing, .stopped: break
    case .handshaking(let channel, let deadline):
      deadline.cancel()
      channel.close(promise: nil)
    case .open(let channel, since: _): channel.close(promise: nil)
    }
    return outbox.drain()
  }

  /// Closes a replaced link once the bytes already written are flushed.
  /// - Returns: the unsent frames.
  func closeAfterFlush() -> [PeerFrame] {
    guard case .open(let channel, since: _) = state else { return stop() }
    state = .stopped
    channel.writeAndFlush(ByteBuffer()).assumeIsolated().whenComplete { _ in
      channel.close(promise: nil)
    }
    return outbox.drain()
  }

  // MARK: Channel events

  func connected(_ channel: any Channel) {
    guard case .dialing = state else { return channel.close(promise: nil) }
    let hello = Handshake.Hello(
      identity: hub.view.identity, expects: member.id, channel: channelKind,
      configuration: hub.view.configuration, address: hub.ownAddress)
    var writer = ByteWriter()
    Handshake.write(hello, to: &writer)
    let deadline = hub.eventLoop.scheduleTimer(in: hub.timing.handshake.amount) {
      self.abortHandshake(on: channel, self.unreachable("the handshake timed out"))
    }
    state = .handshaking(channel, deadline: deadline)
    channel.writeAndFlush(ByteBuffer(bytes: writer.bytes), promise: nil)
  }

  func received(_ raw: RawFrame, on channel: any Channel) throws(PeerError) {
    guard case .handshaking(let current, let deadline) = state, current === channel else {
      throw .unexpected(raw.kind)
    }
    let response = try Handshake.response(raw)
    switch response {
    case .refused(let rejection):
      if case .otherEpoch(let cluster) = rejection { reportOtherEpoch(cluster, on: channel) }
      abortHandshake(on: channel, .refused(rejection))
      if rejection == .duplicateNode(hub.view.identity.node), channelKind == .messages {
        hub.handleDuplicateRejection()
      }
    case .welcome(let level, let identity):
      // Anyone can listen on the port of a stopped peer, and would be sent the log.
      if let reason = hub.connectionRejection?(channel) {
        return abortHandshake(on: channel, unreachable(reason))
      }
      if isEncrypted {
        guard let peer = hub.security?.peer(on: channel) else {
          return abortHandshake(
            on: channel,
            unreachable(
              """
              the peer's TLS certificate is not a cluster member's certificate; check the peer \
              address
              """
            ))
        }
        guard peer.node == identity.node else {
          return abortHandshake(
            on: channel,
            unreachable(
              "node \(identity.node.number) presents the certificate of node \(peer.node.number)"
            ))
        }
      }
      if identity.node == member.id { hub.link(self, foundDisk: identity.incarnation, level) }
      // Check the state again: the delegate call above may have changed the membership and stopped
      // this link.
      guard case .handshaking(let current, _) = state, current === channel else { return }
      if let rejection = Handshake.validate(
        level, identity, expecting: member.id, on: member.incarnation,
        against: hub.view)
      {
        return abortHandshake(on: channel, .unexpectedPeer(rejection))
      }
      deadline.cancel()
      responder = identity
      if !triesPreviousAddress { previousAddress = nil }
      state = .open(channel, since: .now())
      lastFailure = nil
      hub.linkOpened(self)
    }
  }

  /// Tells the delegate that the peer is in a different recovery epoch (the cluster's generation
  /// after a disaster recovery). A handshake rejection carries no node ID, so the peer is
  /// identified by its certificate and the dialed address.
  private func reportOtherEpoch(_ cluster: ClusterID, on channel: any Channel) {
    guard channelKind == .messages else { return }
    let isCertified = hub.security.map { isEncrypted && $0.peer(on: channel)?.node == member.id }
    let observation = RecoveryEpochMismatch(
      cluster, node: member.id,
      address: triesPreviousAddress ? previousAddress ?? "" : member.peerAddress,
      source: !triesPreviousAddress && isCertified != false ? .member : .unverifiedMember)
    hub.delegate?.peerHub(hub, foundOtherEpoch: observation)
  }

  /// - Parameter reset: whether the peer's kernel closed the connection.
  func closed(_ channel: any Channel, reset: Bool, reason: String) {
    switch state {
    case .handshaking(let current, let deadline) where current === channel:
      deadline.cancel()
      // The peer closed the connection during the handshake, possibly because of a TLS mismatch.
      // Alternate between TLS and plaintext attempts if plaintext is allowed.
      triesPlain = isEncrypted && hub.security?.allowsPlaintext ?? false
      fail(unreachable(reason))
    case .open(let current, let since) where current === channel:
      // Reset the backoff only if the connection stayed open for a while, so that one that breaks
      // immediately is not redialed in a tight loop.
      if NIODeadline.now() - since > hub.timing.maxBackoff.amount { backOff.reset() }
      let unsent = outbox.drain()
      guard scheduleRetry(after: unreachable(reason)) else { return }
      hub.linkClosed(self, reset: reset, unsent: unsent)
      report(unreachable(reason))
    case .handshaking, .open, .backingOff, .dialing, .stopped: break
    }
  }

  private func abortHandshake(on channel: any Channel, _ failure: PeerLinkError) {
    guard case .handshaking(let current, let deadline) = state, current === channel else { return }
    deadline.cancel()
    fail(failure)
    channel.close(promise: nil)
  }

  // MARK: Sending

  /// Queues `frame` for sending. Returns false if it was dropped because the link is not open or
  /// the outbox rejected it.
  func send(_ frame: PeerFrame) -> Bool { isOpen && outbox.offer(frame) }

  /// Writes queued frames while the channel is writable, then flushes once.
  func drain() {
    guard case .open(let channel, since: _) = state, !outbox.isEmpty else { return }
    var wrote = false
    while channel.isWritable, !outbox.isEmpty {
      var writer = ByteWriter(capacity: min(Limits.writeBatch, 512 + outbox.queuedDataBytes))
      while writer.count < Limits.writeBatch, let frame = outbox.next() {
        frame.write(to: &writer)
      }
      hub.sentBytes += UInt64(writer.count)
      channel.write(ByteBuffer(bytes: writer.bytes), promise: nil)
      wrote = true
    }
    if wrote { channel.flush() }
  }
}
