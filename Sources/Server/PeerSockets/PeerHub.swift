package import Determinism
internal import Glibc
package import Logging
package import NIOCore
internal import NIOPosix
package import PeerProtocol
package import RaftTypes

/// All peer connections of a node, on one event loop.
///
/// A sends to B only on the connections that A dialed, and B to A only on those that B dialed; each
/// pair of nodes has one such connection each way for messages and one for snapshot chunks. A newer
/// connection of the same peer replaces the older one. Everything but `init` is called on the loop.
package final class PeerHub: PeerLinks {
  package let eventLoop: any EventLoop
  package let timing: PeerTiming
  /// Set before `listen`; released by `close`.
  package var delegate: (any PeerHubDelegate)?
  /// Set before `listen`; nil: connections are plain.
  package var security: (any PeerSecurity)?
  /// What handshakes are judged against.
  package internal(set) var view: Handshake.LocalView
  /// Where members are, `host:port` for peers, if not where the membership says that stood when
  /// this process began; a newer one knows better.
  package var moved = SortedMap<NodeID, String>()
  let logger: Logger
  private var dice: Dice
  private var members = SortedMap<NodeID, Member>()
  private var guests = SortedMap<NodeID, Guest>()
  private var listener: (any Channel)?
  var links = SortedMap<LinkKey, OutgoingLink>()
  /// Encrypted ones, on their way to take the place of plain ones.
  var successors = SortedMap<LinkKey, OutgoingLink>()
  private(set) var arrivals = SortedMap<LinkKey, IncomingHandler>()
  private var strangers: [ObjectIdentifier: IncomingHandler] = [:]
  private var isClosed = false
  private var lastEnding: String?
  // What was last refused to whom: a removed node that goes on asking is one line in the log.
  private var refusals = SortedMap<NodeID, Handshake.Refusal>()
  /// Others say that another process runs as this node. It looks for that one where the membership
  /// says it is itself: who answers there hears of it.
  private(set) var isDoubted = false

  /// - Parameter seed: for the jitter of pauses.
  package init(
    on eventLoop: any EventLoop, as identity: Handshake.Identity, timing: PeerTiming = PeerTiming(),
    seed: UInt64, logger: Logger
  ) {
    self.eventLoop = eventLoop
    self.timing = timing
    self.logger = logger
    view = Handshake.LocalView(
      identity: identity, members: SortedMap(), configuration: .zero)
    dice = Dice(seed: seed)
  }

  // MARK: Whom to talk to

  /// Dials who is new, looks elsewhere for who moved, ends what leads to nobody or to a replaced
  /// disk.
  package func setPeers(
    _ members: SortedMap<NodeID, Member>, configuration: LogIndex, level: Level = .first
  ) {
    eventLoop.preconditionInEventLoop()
    guard !isClosed else { return }
    if view.configuration != .zero, configuration > view.configuration { moved = SortedMap() }
    view = Handshake.LocalView(
      identity: view.identity,
      members: SortedMap(members.map { ($0.0, $0.1.incarnation) }), configuration: configuration,
      level: level)
    self.members = members
    for (id, place) in moved {
      _ = self.members.update(id) {
        $0 = $0.at(MemberPlace(id: id, peerAddress: place, clientAddress: $0.clientAddress))
      }
    }
    _ = guests.removeAll { configuration >= $1.configuration }
    connect()
    // Who was removed hears why when it dials again. Who acts under a newer membership stays.
    let gone = arrivals.removeAll { key, arrival in
      guard let hello = arrival.hello else { return false }
      return view.members[key.peer] != hello.identity.incarnation
        && hello.configuration <= configuration
    }
    for (_, arrival) in gone { arrival.close() }
  }

  private func connect() {
    var wanted = members
    for guest in guests.values { wanted[guest.member.id] = guest.member }
    let stale = links.removeAll { key, link in
      wanted[key.peer].map { !link.leads(to: $0) } ?? true
    }
    for (_, link) in stale { stop(link) }
    for (_, link) in successors.removeAll(where: { key, _ in links[key] == nil }) {
      _ = link.stop()
    }
    for (key, link) in links { if let member = wanted[key.peer] { link.follow(member) } }
    for member in wanted.values where member.id != view.identity.node || isDoubted {
      for kind in ChannelKind.allCases where member.id != view.identity.node || kind == .messages {
        let key = LinkKey(peer: member.id, channel: kind)
        guard links[key] == nil else { continue }
        let link = OutgoingLink(to: member, kind, of: self)
        links[key] = link
        link.dial()
      }
    }
  }

  /// Where the membership says that this node listens.
  var ownAddress: String { members[view.identity.node]?.peerAddress ?? "" }

  /// Whoever acts under a newer membership must be answered where that one says it is: a node that
  /// lags, and one that knows nothing yet, could not catch up otherwise.
  private func invite(_ hello: Handshake.Hello) {
    guard view.identity.cluster != nil, hello.configuration > view.configuration,
      !hello.address.isEmpty, guests.count < Limits.guests
    else { return }
    let member = Member(
      id: hello.identity.node, incarnation: hello.identity.incarnation,
      peerAddress: hello.address, clientAddress: "")
    guests[member.id] = Guest(member: member, configuration: hello.configuration)
    connect()
  }

  // MARK: Sending

  /// Puts `frame` into the outbox of its connection; false when it will certainly not arrive.
  @discardableResult
  package func send(_ frame: PeerFrame, to peer: NodeID) -> Bool {
    links[LinkKey(peer: peer, channel: frame.channel)]?.send(frame) ?? false
  }

  /// Of the frames to and from all peers, since the start.
  package internal(set) var sentBytes: UInt64 = 0
  package internal(set) var receivedBytes: UInt64 = 0

  /// Writes all outboxes, as far as their connections take it; the rest follows by itself.
  package func flush() {
    for link in links.values { link.drain() }
  }

  /// Whether messages to `peer` leave at the moment.
  package func isConnected(to peer: NodeID) -> Bool {
    links[LinkKey(peer: peer, channel: .messages)]?.isOpen ?? false
  }

  /// The sockets of the connections that a guard keeps for this node, ascending by peer: to be
  /// copied to it at once (SCM_RIGHTS, unix(7)), never to be written to or closed here.
  package var guardedSockets: [CInt] {
    links.filter { $0.0.channel == .guarded }.compactMap { $0.1.socket }
  }

  /// What became of the frames for `peer` on `channel`, and estimated bytes that wait; nil for no
  /// member.
  package func traffic(
    to peer: NodeID, _ channel: ChannelKind
  ) -> (counters: Outbox.Counters, waitingBytes: Int)? {
    links[LinkKey(peer: peer, channel: channel)].map { ($0.counters, $0.waitingBytes) }
  }

  // MARK: Life

  /// Listens on `address`; the future fails when that is impossible, and gives the bound address.
  package func listen(on address: PeerAddress) -> EventLoopFuture<SocketAddress?> {
    eventLoop.preconditionInEventLoop()
    let bound = NIOLoopBound(self, eventLoop: eventLoop)
    var bootstrap = ServerBootstrap(group: eventLoop)
      .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
      .childChannelOption(.recvAllocator, value: SocketOptions.readAllocator)
      .childChannelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          try bound.value.takeIn(channel)
        }
      }
    for (option, value) in SocketOptions.connection(timing) {
      bootstrap = bootstrap.childChannelOption(option, value: value)
    }
    return bootstrap.bind(host: address.host, port: address.port).assumeIsolated().map {
      if self.isClosed { $0.close(promise: nil) } else { self.listener = $0 }
      return $0.localAddress
    }.nonisolated()
  }

  /// Stops listening and ends every connection; the delegate hears nothing more.
  package func close() -> EventLoopFuture<Void> {
    eventLoop.preconditionInEventLoop()
    isClosed = true
    delegate = nil
    for link in links.values { _ = link.stop() }
    for link in successors.values { _ = link.stop() }
    successors = SortedMap()
    for arrival in arrivals.values { arrival.close() }
    // Closing has no order that anything depends on.
    for stranger in strangers.values { stranger.close() }
    links = SortedMap()
    arrivals = SortedMap()
    strangers = [:]
    return listener?.close() ?? eventLoop.makeSucceededVoidFuture()
  }

  func jitter(_ draw: (inout Dice) -> TimeSpan) -> TimeSpan { draw(&dice) }

  private func stop(_ link: OutgoingLink) {
    let wasOpen = link.isOpen
    let unsent = link.stop()
    if wasOpen { linkClosed(link, reset: false, unsent: unsent) }
  }
}

// MARK: What connections report

extension PeerHub {
  func linkOpened(_ link: OutgoingLink) {
    if succeed(link) { return }
    if let namesake = link.namesake { endCopies(of: namesake) }
    switch link.channelKind {
    case .messages: delegate?.peerHub(self, connectedTo: link.member.id)
    case .guarded: delegate?.peerHubChangedGuardedSockets(self)
    case .snapshot: break
    }
  }

  func linkClosed(_ link: OutgoingLink, reset: Bool, unsent: [PeerFrame]) {
    switch link.channelKind {
    case .messages:
      let loss = LinkLoss(direction: .outgoing, reset: reset, unsent: unsent)
      delegate?.peerHub(self, disconnectedFrom: link.member.id, loss)
    case .guarded: delegate?.peerHubChangedGuardedSockets(self)
    case .snapshot: break
    }
  }

  func link(_ link: OutgoingLink, failed failure: LinkFailure) {
    guard link.channelKind == .messages else { return }
    delegate?.peerHub(self, cannotReach: link.member.id, failure)
  }

  /// A member refuses this node because another process runs as it.
  func wasDoubted() {
    delegate?.peerHub(self, metCopyOf: view.identity.node, at: ownAddress)
    guard !isDoubted else { return }
    isDoubted = true
    connect()
  }

  /// Nobody else is there: who refused this node had not noticed yet that it was started anew.
  private func foundItself() {
    isDoubted = false
    _ = links.remove(LinkKey(peer: view.identity.node, channel: .messages))?.stop()
  }

  /// Who came in while the member itself could not be reached, and runs on a copy of its disk.
  private func endCopies(of member: Handshake.Identity) {
    let copies = arrivals.removeAll { _, arrival in
      arrival.hello.map { member.isCopied(by: $0.identity) } ?? false
    }
    for (_, copy) in copies { copy.close() }
  }

  func link(_ link: OutgoingLink, metDisk disk: DiskIncarnation, _ level: Level) {
    guard link.channelKind == .messages else { return }
    delegate?.peerHub(self, met: link.member.id, on: disk, understanding: level)
  }

  /// - Parameter place: the dialer's address, for a person.
  func judge(
    _ hello: Handshake.Hello, from place: String, shownBy peer: ProvenPeer?
  ) -> Handshake.Answer {
    let node = hello.identity.node
    let answer =
      hasRemoved(peer) && hello.identity.cluster ?? view.identity.cluster == view.identity.cluster
      ? .refused(.unknownMember(node))
      : Handshake.judge(
        hello, against: view,
        beside: links[LinkKey(peer: node, channel: .messages)]?.namesake)
    switch answer {
    case .welcome: refusals[node] = nil
    case .refused(.duplicateNode) where hello.identity == view.identity: foundItself()
    case .refused(let refusal):
      if refusal == .duplicateNode(node), hello.channel == .messages {
        delegate?.peerHub(self, metCopyOf: node, at: place)
      }
      if case .otherEpoch = refusal, let cluster = hello.identity.cluster,
        hello.channel == .messages
      {
        let sighting = EpochSighting(cluster, node: node, address: place, source: .incoming)
        delegate?.peerHub(self, metOtherEpoch: sighting)
      }
      if refusals[node] != refusal, refusals.count < Limits.guests {
        refusals[node] = refusal
        logger.warning("rejected a connection from node \(node.number) at \(place): \(refusal)")
      }
    }
    return answer
  }

  /// False when there is no room for it, or when the hub was closed while it came.
  func strangerCame(_ handler: IncomingHandler) -> Bool {
    guard !isClosed, strangers.count < Limits.strangers,
      strangers.count + arrivals.count < Limits.incoming
    else { return false }
    strangers[ObjectIdentifier(handler)] = handler
    return true
  }

  func strangerLeft(_ handler: IncomingHandler, _ reason: String?) {
    strangers[ObjectIdentifier(handler)] = nil
    // Who comes back every second is one line in the log.
    guard let reason, reason != lastEnding else { return }
    lastEnding = reason
    logger.warning("closed an unauthenticated peer connection: \(reason)")
  }

  func incomingOpened(_ handler: IncomingHandler, _ key: LinkKey, _ hello: Handshake.Hello) {
    let older = arrivals[key]
    arrivals[key] = handler
    // One that takes the place of a plain connection lets that one end what it was saying.
    if older?.isEncrypted ?? true || !handler.isEncrypted { older?.close() }
    invite(hello)
    links[key]?.hurry()
  }

  func incomingClosed(_ handler: IncomingHandler, _ key: LinkKey, reset: Bool) {
    guard arrivals[key] === handler else { return }
    arrivals[key] = nil
    guard key.channel == .messages else { return }
    let loss = LinkLoss(direction: .incoming, reset: reset, unsent: [])
    delegate?.peerHub(self, disconnectedFrom: key.peer, loss)
  }

  func incoming(_ handler: IncomingHandler, faulted fault: PeerFault, as key: LinkKey?) {
    let peer = key.map { "node \($0.peer.number)" } ?? handler.place
    logger.error("closed a peer connection from \(peer): \(fault.cause)")
  }

  func deliver(_ frame: PeerFrame, from peer: NodeID, of cluster: ClusterID?) {
    guard view.identity.cluster == nil, let cluster else {
      delegate?.peerHub(self, received: frame, from: peer)
      return
    }
    delegate?.peerHub(self, takenInBy: cluster)
  }

  func finishedReading() { delegate?.peerHubFinishedReading(self) }
}
