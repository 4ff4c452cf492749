internal import AddressHosting
internal import GuardProtocol
internal import NIOCore
internal import PeerProtocol

/// Carries channels to vipguard and the units' supervisors, over one socket for each process.
final class GuardTransport {
  private final class Link {
    let socket: VIPGuardConnection
    var channels: Set<UInt32> = []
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

  init(
    guardSocket: String, unitSocket: @escaping (String) -> String = SystemdUnitPaths.path,
    on loop: any EventLoop
  ) {
    (self.guardSocket, self.unitSocket, self.loop) = (guardSocket, unitSocket, loop)
  }

  func open(_ channel: UInt32, _ endpoint: GuardEndpoint, _ handshake: GuardRequest) {
    if case .unit(let name) = endpoint, links[endpoint] != nil {
      return onEvent(.closed(channel, reason: "another address manages \(name)"))
    }
    do throws(VIPGuardConnection.ConnectionError) {
      let link: Link
      if let open = links[endpoint] { link = open } else { link = try connect(to: endpoint) }
      (links[endpoint], channels[channel]) = (link, link)
      link.channels.insert(channel)
      send(handshake, on: channel)
    } catch {
      reportClosed(channel, endpoint, error.description)
    }
  }

  func send(_ request: GuardRequest, on channel: UInt32) {
    // Drop flow chunks under congestion. They are resent, and a full queue would delay renewals.
    if case .flows = request, channels[channel]?.socket.isCongested == true { return }
    channels[channel]?.unsent.append(.init(request, on: channel))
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
    send(.close, on: channel)
    channels.removeValue(forKey: channel)?.channels.remove(channel)
  }

  func closeAll() {
    for channel in Array(channels.keys) { close(channel) }
    flush()
  }

  func flush() {
    for (endpoint, link) in links where !link.unsent.isEmpty {
      link.socket.send(GuardPacket(link.unsent), withPeerSockets: link.hasUnsentNotice)
      link.unsent.removeAll(keepingCapacity: true)
      link.hasUnsentNotice = false
      if link.channels.isEmpty { links.removeValue(forKey: endpoint)?.socket.disconnect() }
    }
  }

  private func connect(to endpoint: GuardEndpoint) throws(VIPGuardConnection.ConnectionError)
    -> Link
  {
    let path = if case .unit(let name) = endpoint { unitSocket(name) } else { guardSocket }
    let socket = try VIPGuardConnection(to: path, on: loop) { [weak self] in
      self?.noticeRecipients.sockets() ?? []
    }
    socket.onPacket = { [weak self] packet in
      for reply in packet.envelopes { self?.onEvent(.reply(reply.channel, reply.message)) }
    }
    socket.onClose = { [weak self] in self?.end(endpoint, because: $0) }
    return Link(socket)
  }

  private func end(_ endpoint: GuardEndpoint, because reason: String) {
    for channel in links.removeValue(forKey: endpoint)?.channels ?? [] {
      channels[channel] = nil
      reportClosed(channel, endpoint, reason)
    }
  }

  private func reportClosed(_ channel: UInt32, _ endpoint: GuardEndpoint, _ reason: String) {
    guard case .unit(let name) = endpoint else { return onEvent(.closed(channel, reason: reason)) }
    let advice = "cannot reach the supervisor of \(name); see systemctl status 'quoin-hold-*'"
    onEvent(.closed(channel, reason: advice))
  }
}
