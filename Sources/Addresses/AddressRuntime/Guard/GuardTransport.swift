internal import AddressHosting
internal import GuardProtocol
internal import NIOCore
internal import PeerProtocol

/// Carries channels to vipguard and the units' supervisors, over one socket for each process.
///
/// A vipguard keeps running while kvnode is upgraded. If it only speaks protocol version 1, each
/// channel continues as a `LegacyGuardChannel`. Each supervisor's version is detected separately,
/// and again for every new process.
final class GuardTransport {
  private final class Link {
    let socket: VIPGuardConnection
    /// The open channels.
    var handshakes: [UInt32: GuardRequest] = [:]
    var unsent: [GuardPacket<GuardRequest>.Envelope] = []
    var hasUnsentNotice = false

    init(_ socket: VIPGuardConnection) { self.socket = socket }
  }

  var onEvent: (HostingEvent) -> Void = { _ in }
  var noticeRecipients = ReleaseNoticeRecipients()

  private let guardSocket: String
  private let unitSocket: (String) -> String
  private let loop: any EventLoop
  private var links: [GuardEndpoint: Link] = [:]
  private var channels: [UInt32: Link] = [:]
  private var legacyChannels: [UInt32: LegacyGuardChannel] = [:]
  /// How many supervisors of a unit in a row have read a version 2 handshake and exited without a
  /// reply, as that of release 0.2.0 does.
  private var ignoredHandshakes: [GuardEndpoint: Int] = [:]

  init(
    guardSocket: String, unitSocket: @escaping (String) -> String = SystemdUnitPaths.path,
    on loop: any EventLoop
  ) {
    (self.guardSocket, self.unitSocket, self.loop) = (guardSocket, unitSocket, loop)
  }

  func open(_ channel: UInt32, _ endpoint: GuardEndpoint, _ handshake: GuardRequest) {
    if isLegacy(endpoint) { return openLegacy(channel, endpoint, handshake) }
    if case .unit(let name) = endpoint, links[endpoint] != nil {
      return onEvent(.closed(channel, reason: "another address manages \(name)"))
    }
    do throws(VIPGuardConnection.ConnectionError) {
      let link: Link
      if let open = links[endpoint] { link = open } else { link = try connect(to: endpoint) }
      (links[endpoint], channels[channel]) = (link, link)
      link.handshakes[channel] = handshake
      send(handshake, on: channel)
    } catch {
      reportClosed(channel, endpoint, error.description)
    }
  }

  func send(_ request: GuardRequest, on channel: UInt32) {
    // The holder repeats its flow copy, whereas a full queue would delay renewals or end the link.
    if case .flows = request, channels[channel]?.socket.isCongested == true { return }
    channels[channel]?.unsent.append(.init(request, on: channel))
    legacyChannels[channel]?.send(request)
  }

  func register(_ notice: ReleaseNotice, on channel: UInt32) {
    let frame: PeerFrame =
      switch notice {
      case .vip(let term): .addressReleased(term)
      case .assignment(let number): .assignmentReleased(number)
      }
    channels[channel]?.hasUnsentNotice = true
    send(.releaseNotice(noticeRecipients.encode(frame)), on: channel)
  }

  func close(_ channel: UInt32) {
    legacyChannels.removeValue(forKey: channel)?.close()
    send(.close, on: channel)
    channels.removeValue(forKey: channel)?.handshakes[channel] = nil
  }

  func closeAll() {
    for channel in Array(channels.keys) + legacyChannels.keys { close(channel) }
    flush()
  }

  func flush() {
    for (endpoint, link) in links where !link.unsent.isEmpty {
      link.socket.send(.multiplexed(link.unsent), withPeerSockets: link.hasUnsentNotice)
      link.unsent.removeAll(keepingCapacity: true)
      link.hasUnsentNotice = false
      if link.handshakes.isEmpty { links.removeValue(forKey: endpoint)?.socket.disconnect() }
    }
  }

  private func makeSocket(to endpoint: GuardEndpoint) throws(VIPGuardConnection.ConnectionError)
    -> VIPGuardConnection
  {
    let path =
      if case .unit(let name) = endpoint { unitSocket(name) } else { guardSocket }
    return try VIPGuardConnection(to: path, on: loop) { [weak self] in
      self?.noticeRecipients.sockets() ?? []
    }
  }

  private func connect(to endpoint: GuardEndpoint) throws(VIPGuardConnection.ConnectionError)
    -> Link
  {
    let socket = try makeSocket(to: endpoint)
    socket.onPacket = { [weak self] in self?.receive($0, from: endpoint) }
    socket.onClose = { [weak self] reason in
      guard let self else { return }
      let wasIgnored = endpoint != .vipguard && links[endpoint]?.socket.wasIgnored == true
      if wasIgnored { ignoredHandshakes[endpoint, default: 0] += 1 }
      end(endpoint, because: reason, isLegacy: isLegacy(endpoint))
    }
    return Link(socket)
  }

  private func receive(_ packet: GuardPacket<GuardReply>, from endpoint: GuardEndpoint) {
    ignoredHandshakes[endpoint] = nil
    switch packet {
    case .multiplexed(let envelopes):
      for envelope in envelopes { onEvent(.reply(envelope.channel, envelope.message)) }
    case .single(.unusable(let reason)):
      // Release 0.2.0 has no code for an unknown protocol version.
      end(endpoint, because: reason, isLegacy: reason.hasPrefix("invalid message from kvnode"))
    case .single: end(endpoint, because: "vipguard sent a reply for no channel", isLegacy: false)
    }
  }

  private func end(_ endpoint: GuardEndpoint, because reason: String, isLegacy: Bool) {
    guard let link = links.removeValue(forKey: endpoint) else { return }
    // Only channels that have had no reply can start over unnoticed.
    let startsOver = isLegacy && !link.socket.hasReplied
    link.socket.disconnect()
    for (channel, handshake) in link.handshakes {
      channels[channel] = nil
      if startsOver {
        openLegacy(channel, endpoint, handshake)
      } else {
        reportClosed(channel, endpoint, reason)
      }
    }
  }

  private func reportClosed(_ channel: UInt32, _ endpoint: GuardEndpoint, _ reason: String) {
    guard case .unit(let name) = endpoint else { return onEvent(.closed(channel, reason: reason)) }
    let advice = "cannot reach the supervisor of \(name); see systemctl status 'quoin-hold-*'"
    onEvent(.closed(channel, reason: advice))
  }

  // MARK: Protocol version 1

  private func isLegacy(_ endpoint: GuardEndpoint) -> Bool {
    guard endpoint == .vipguard else {
      return ignoredHandshakes[endpoint, default: 0] >= Limits.ignoredHandshakes
    }
    return legacyChannels.values.contains { $0.endpoint == .vipguard }
  }

  private func openLegacy(_ channel: UInt32, _ endpoint: GuardEndpoint, _ handshake: GuardRequest) {
    do throws(VIPGuardConnection.ConnectionError) {
      let handshake = try LegacyGuardChannel.namingInterfaces(in: handshake)
      let socket = try makeSocket(to: endpoint)
      socket.onClose = { [weak self, weak socket] in
        // If version 1 is ignored too, the version was not the cause.
        if socket?.wasIgnored == true { self?.ignoredHandshakes[endpoint] = nil }
        self?.reportClosed(channel, endpoint, $0)
      }
      legacyChannels[channel] = LegacyGuardChannel(socket, to: endpoint, on: loop) { [weak self] in
        self?.ignoredHandshakes[endpoint] = nil
        self?.onEvent(.reply(channel, $0))
      }
      send(handshake, on: channel)
    } catch {
      reportClosed(channel, endpoint, error.description)
    }
  }
}
