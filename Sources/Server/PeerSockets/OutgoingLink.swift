internal import BinaryCodec
internal import Determinism
internal import NIOCore
internal import NIOPosix
internal import PeerProtocol
internal import RaftTypes

/// The connection that this node dials to one peer, for one channel: dials, greets, sends, and
/// dials again.
///
/// Owned by the hub, used on its loop only. Nothing but the answer to the hello ever comes back on
/// it.
final class OutgoingLink {
  private enum State {
    /// Between two attempts.
    case pausing(Scheduled<Void>)
    /// Looking up the name or connecting.
    case dialing
    /// The hello is sent.
    case greeting(any Channel, deadline: Scheduled<Void>)
    case open(any Channel, since: NIODeadline)
    /// The peer is no member any more, or the hub is closed. Final.
    case stopped
  }

  private(set) var member: Member
  /// Where the member was before its address changed: it may not have moved yet, and the new
  /// address may be mistyped. Both are tried in turn; who answers says who it is.
  private var former: String?
  private var triesFormer = false
  let channelKind: ChannelKind
  private let hub: PeerHub
  private var state = State.dialing
  private var outbox = Outbox()
  private var backOff: BackOff
  private var addresses: [SocketAddress] = []
  private var lastFailure: LinkFailure?
  /// Whether the next attempt does without TLS: where both are allowed, they take turns.
  private var triesPlain = false
  private(set) var isEncrypted = false
  /// Who welcomed this node on the open connection.
  private var answerer: Handshake.Identity?

  init(to member: Member, _ channelKind: ChannelKind, of hub: PeerHub) {
    self.member = member
    self.channelKind = channelKind
    self.hub = hub
    backOff = BackOff(from: hub.timing.leastPause, to: hub.timing.mostPause)
  }

  var counters: Outbox.Counters { outbox.counters }
  var waitingBytes: Int { outbox.heavyBytes }
  var isOpen: Bool {
    if case .open = state { true } else { false }
  }
  /// Who is at the member's address; nil while there is no connection.
  var namesake: Handshake.Identity? { isOpen ? answerer : nil }
  /// The open connection's socket; the channel's own, not to be closed.
  var socket: CInt? {
    guard case .open(let channel, since: _) = state else { return nil }
    return try? channel.pipeline.syncOperations.withUnsafeTransportIfAvailable(
      of: NIOBSDSocket.Handle.self
    ) { $0 }
  }

  // MARK: Dialing

  /// Begins an attempt.
  func dial() {
    state = .dialing
    let place = triesFormer ? former ?? member.peerAddress : member.peerAddress
    guard let address = PeerAddress(place) else {
      return fail(unreachable("the address is not in host:port format"))
    }
    // One address an attempt, in turn; the name is asked again when all were tried.
    guard addresses.isEmpty else { return connect(to: addresses.removeFirst()) }
    AddressLookup.addresses(of: address, on: hub.eventLoop).assumeIsolated().whenComplete {
      guard case .dialing = self.state else { return }
      switch $0 {
      case .success(let found):
        self.addresses = Array(found.dropFirst())
        self.connect(to: found[0])
      case .failure(let error): self.fail(self.unreachable(error.inFewWords))
      }
    }
  }

  private func connect(to address: SocketAddress) {
    let encryption: (any ChannelHandler)?
    do {
      encryption = triesPlain ? nil : try hub.security?.dialing()
    } catch {
      return fail(unreachable("cannot start TLS: \(error.inFewWords)"))
    }
    isEncrypted = encryption != nil
    let handlers = NIOLoopBound(
      (encryption, OutgoingHandler(for: self)), eventLoop: hub.eventLoop)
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
      self.fail(self.unreachable($0.inFewWords + self.loopbackHint(at: address)))
    }
  }

  /// Installers give machines' names loopback addresses (/etc/hosts): what to say of one that led
  /// this link to its own machine.
  private func loopbackHint(at address: SocketAddress) -> String {
    guard let found = address.ipAddress, found.hasPrefix("127.") || found == "::1",
      let host = PeerAddress(member.peerAddress)?.host, host != found, !host.contains("localhost")
    else { return "" }
    return " (\(host) resolves to \(found) on this machine: see /etc/hosts)"
  }

  private func unreachable(_ reason: String) -> LinkFailure {
    .unreachable("\(member.peerAddress): \(reason)")
  }

  /// Whether this link is the one that `other` needs, wherever that one is; what is to become of it
  /// does not matter.
  func leads(to other: Member) -> Bool {
    member.id == other.id && member.incarnation == other.incarnation
  }

  /// The member is looked for there from now on. A connection that is open stays: the address may
  /// change before the member moves.
  func follow(_ moved: Member) {
    let old = member.peerAddress
    member = moved
    guard moved.peerAddress != old else { return }
    former = old
    triesFormer = false
    addresses = []
    hurry()
  }

  /// The peer has just let itself in, so it is there: what was refused or failed before may work.
  func hurry() {
    guard case .pausing(let task) = state else { return }
    task.cancel()
    dial()
  }

  // An attempt or a connection ended: the next attempt comes after a pause.
  private func fail(_ failure: LinkFailure) {
    guard !hub.abandon(self) else { return }
    // What is wrong at a former address is of no interest to anybody.
    let isOfInterest = !triesFormer
    if addresses.isEmpty { triesFormer = former != nil && !triesFormer }
    guard pause(after: failure), isOfInterest else { return }
    report(failure)
  }

  private func pause(after failure: LinkFailure) -> Bool {
    switch failure {
    case .refused, .unsuitable: backOff.slowDown()
    case .unreachable: break
    }
    if case .stopped = state { return false }
    let span = hub.jitter { self.backOff.next(&$0) }
    state = .pausing(
      hub.eventLoop.assumeIsolated().scheduleTask(in: span.amount) { self.dial() })
    return true
  }

  // Once for each new reason: a peer that is down for a day is one line in the log.
  private func report(_ failure: LinkFailure) {
    guard failure != lastFailure else { return }
    lastFailure = failure
    hub.link(self, failed: failure)
  }

  /// Ends the link for good.
  /// - Returns: the calls that had not left.
  func stop() -> [PeerFrame] {
    let old = state
    state = .stopped
    switch old {
    case .pausing(let task): task.cancel()
    case .dialing, .stopped: break
    case .greeting(let channel, let deadline):
      deadline.cancel()
      channel.close(promise: nil)
    case .open(let channel, since: _): channel.close(promise: nil)
    }
    return outbox.drain()
  }

  /// Ends the link, whose place another has taken, once all that it was given is sent.
  /// - Returns: what had not left.
  func retire() -> [PeerFrame] {
    guard case .open(let channel, since: _) = state else { return stop() }
    state = .stopped
    channel.writeAndFlush(ByteBuffer()).assumeIsolated().whenComplete { _ in
      channel.close(promise: nil)
    }
    return outbox.drain()
  }

  // MARK: What the handler reports

  func connected(_ channel: any Channel) {
    guard case .dialing = state else { return channel.close(promise: nil) }
    let hello = Handshake.Hello(
      identity: hub.view.identity, expects: member.id, channel: channelKind,
      configuration: hub.view.configuration, address: hub.ownAddress)
    var writer = ByteWriter()
    Handshake.write(hello, to: &writer)
    let deadline = hub.eventLoop.assumeIsolated().scheduleTask(in: hub.timing.handshake.amount) {
      self.give(up: channel, self.unreachable("the handshake timed out"))
    }
    state = .greeting(channel, deadline: deadline)
    channel.writeAndFlush(ByteBuffer(bytes: writer.bytes), promise: nil)
  }

  func received(_ raw: RawFrame, on channel: any Channel) throws(PeerFault) {
    guard case .greeting(let current, let deadline) = state, current === channel else {
      throw .unexpected(raw.kind)
    }
    let answer = try Handshake.answer(raw)
    switch answer {
    case .refused(let refusal):
      if case .otherEpoch(let cluster) = refusal { reportOtherEpoch(cluster, on: channel) }
      give(up: channel, .refused(refusal))
      if refusal == .duplicateNode(hub.view.identity.node), channelKind == .messages {
        hub.wasDoubted()
      }
    case .welcome(let level, let identity):
      if isEncrypted {
        guard let peer = hub.security?.peer(on: channel) else {
          return give(
            up: channel,
            unreachable(
              """
              the peer's TLS certificate is not a cluster member's certificate; check the peer \
              address
              """
            ))
        }
        guard peer.node == identity.node else {
          return give(
            up: channel,
            unreachable(
              "node \(identity.node.number) presents the certificate of node \(peer.node.number)"
            ))
        }
      }
      if identity.node == member.id { hub.link(self, metDisk: identity.incarnation, level) }
      // The owner may have changed the membership at that word.
      guard case .greeting(let current, _) = state, current === channel else { return }
      if let refusal = Handshake.judge(
        level, identity, expecting: member.id, on: member.incarnation,
        against: hub.view)
      {
        return give(up: channel, .unsuitable(refusal))
      }
      deadline.cancel()
      answerer = identity
      if !triesFormer { former = nil }
      state = .open(channel, since: .now())
      lastFailure = nil
      hub.linkOpened(self)
    }
  }

  /// A rejection does not say who sends it, so only the address and the certificate do.
  private func reportOtherEpoch(_ cluster: ClusterID, on channel: any Channel) {
    guard channelKind == .messages else { return }
    let isCertified = hub.security.map { isEncrypted && $0.peer(on: channel)?.node == member.id }
    let sighting = EpochSighting(
      cluster, node: member.id, address: triesFormer ? former ?? "" : member.peerAddress,
      source: !triesFormer && isCertified != false ? .member : .unverifiedMember)
    hub.delegate?.peerHub(hub, metOtherEpoch: sighting)
  }

  /// The connection ended. `reset`: by the peer's kernel.
  func closed(_ channel: any Channel, reset: Bool, reason: String) {
    switch state {
    case .greeting(let current, let deadline) where current === channel:
      deadline.cancel()
      // It hung up instead of an answer: it may not encrypt yet, or encrypt alone.
      triesPlain = isEncrypted && hub.security?.allowsPlain ?? false
      fail(unreachable(reason))
    case .open(let current, let since) where current === channel:
      // A connection that lasted was healthy; one that breaks at once must not be redialed in a
      // tight loop.
      if NIODeadline.now() - since > hub.timing.mostPause.amount { backOff.reset() }
      let unsent = outbox.drain()
      guard pause(after: unreachable(reason)) else { return }
      hub.linkClosed(self, reset: reset, unsent: unsent)
      report(unreachable(reason))
    case .greeting, .open, .pausing, .dialing, .stopped: break
    }
  }

  private func give(up channel: any Channel, _ failure: LinkFailure) {
    guard case .greeting(let current, let deadline) = state, current === channel else { return }
    deadline.cancel()
    fail(failure)
    channel.close(promise: nil)
  }

  // MARK: Sending

  /// False when `frame` will certainly not arrive.
  func send(_ frame: PeerFrame) -> Bool { isOpen && outbox.offer(frame) }

  /// Writes what waits, as far as the connection takes it, and flushes once.
  func drain() {
    guard case .open(let channel, since: _) = state, !outbox.isEmpty else { return }
    var wrote = false
    while channel.isWritable, !outbox.isEmpty {
      var writer = ByteWriter(capacity: min(Limits.writeBatch, 512 + outbox.heavyBytes))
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
