internal import AddressHosting
internal import BinaryCodec
internal import Determinism
internal import GuardProtocol
internal import RaftTypes

/// Runs a `HostReconciler` in a simulated kvnode, as `HostingRuntime` does in a real one.
final class HostingDriver<Reconciler: HostReconciler> {
  private struct Link {
    let endpoint: GuardEndpoint
    /// The channel that opened the link.
    let id: UInt32
    let socket: GuardSocket
    var channels: [UInt32]
    var unsent: [GuardPacket<GuardRequest>.Envelope] = []
  }

  private(set) var reconciler: Reconciler
  let process: SimulatedProcess
  var onStep: () -> Void = {}
  private unowned let host: SimulatedHost
  private var links: [Link] = []

  init(_ reconciler: Reconciler, on host: SimulatedHost) {
    (self.reconciler, self.host) = (reconciler, host)
    process = SimulatedProcess("kvnode", host.context)
  }

  func update(_ change: (inout Reconciler, Instant) -> Void) {
    change(&reconciler, host.context.now)
    for action in reconciler.takeActions() { perform(action) }
    flush()
    process.wake(at: reconciler.nextDeadline) { [unowned self] in update { $0.tick(at: $1) } }
    onStep()
  }

  func exit() {
    process.exit()
    for link in links { link.socket.request(nil) }
    links = []
  }

  private func perform(_ action: HostingAction) {
    switch action {
    case .open(let channel, let endpoint, let handshake):
      open(channel, to: endpoint)
      send(handshake, on: channel)
    case .send(let channel, let request): send(request, on: channel)
    case .registerNotice(let channel, let notice):
      send(.releaseNotice(notice.bytes), on: channel)
    case .close(let channel):
      send(.close, on: channel)
      for index in links.indices { links[index].channels.removeAll { $0 == channel } }
    case .start(let id, let task):
      host.programs.start(task, as: id, in: process) { [unowned self] event in
        update { $0.handle(event, at: $1) }
      }
    // The result still arrives, as it can in production.
    case .cancel: break
    case .report(let report):
      host.context.note("reports \(report)")
      host.forward(report)
    case .log(_, let line): host.context.note(line)
    }
  }

  private func open(_ channel: UInt32, to endpoint: GuardEndpoint) {
    if let index = links.firstIndex(where: { $0.endpoint == endpoint }) {
      return links[index].channels.append(channel)
    }
    let socket = GuardSocket(from: process) { [unowned self] in read($0, from: channel) }
    links.append(Link(endpoint: endpoint, id: channel, socket: socket, channels: [channel]))
    host.connect(socket, to: endpoint)
  }

  private func send(_ request: GuardRequest, on channel: UInt32) {
    guard let index = links.firstIndex(where: { $0.channels.contains(channel) }) else { return }
    links[index].unsent.append(.init(request, on: channel))
  }

  private func flush() {
    for index in links.indices.reversed() where !links[index].unsent.isEmpty {
      let link = links[index]
      links[index].unsent = []
      let hasClaim = link.unsent.contains { if case .claim = $0.message { true } else { false } }
      let stalls = hasClaim && host.stallsClaims && host.context.random.chance(1, in: 16)
      link.socket.request(
        GuardPacket(link.unsent), within: stalls ? Limits.claimStall : Limits.socketDelay)
      if link.channels.isEmpty { links.remove(at: index).socket.request(nil) }
    }
  }

  private func read(_ packet: GuardPacket<GuardReply>?, from link: UInt32) {
    guard let index = links.firstIndex(where: { $0.id == link }) else { return }
    update { reconciler, now in
      if let envelopes = packet?.envelopes {
        for reply in envelopes { reconciler.handle(.reply(reply.channel, reply.message), at: now) }
        return
      }
      for channel in links.remove(at: index).channels {
        reconciler.handle(.closed(channel, reason: "the socket closed"), at: now)
      }
    }
  }
}

// To the guard, a notice is opaque bytes.
extension ReleaseNotice {
  fileprivate var bytes: [UInt8] {
    let (isVIP, number) =
      switch self {
      case .vip(let term): (true, term.number)
      case .assignment(let number): (false, number)
      }
    var writer = ByteWriter()
    writer.write(isVIP)
    writer.write(number)
    return writer.bytes
  }

  /// The guard may send several notices in one write.
  static func decode(_ bytes: [UInt8]) -> [ReleaseNotice] {
    var reader = ByteReader(bytes[...])
    var notices: [ReleaseNotice] = []
    while let isVIP = try? reader.readBool(), let number = try? reader.readUInt64() {
      notices.append(isVIP ? .vip(Term(number)) : .assignment(number))
    }
    return notices
  }
}
