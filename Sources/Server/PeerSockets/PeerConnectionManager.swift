package import Determinism
internal import Glibc
package import Logging
import LoopEnvironment
package import NIOCore
internal import NIOPosix
package import PeerProtocol
package import RaftTypes

/// Manages all of a node's peer connections.
///
/// A node sends only on connections that it dialed. It dials each peer once for messages and once
/// for snapshot chunks, and the peer does the same in the other direction. When a peer reconnects,
/// the new connection replaces the old one. All methods except `init` must be called on
/// `eventLoop`.
package final class PeerConnectionManager: PeerLinks {
  package let eventLoop: any EventLoop
  package let timing: PeerTimeouts
  /// Set before `listen`; released by `close`.
  package var delegate: (any PeerConnectionDelegate)?
  /// Called for each handshake of a cluster's member, even one that is then rejected.
  package var onMemberHello: ((NodeID, ClusterID) -> Void)?
  /// Set before `listen`. Nil disables TLS.
  package var security: (any PeerSecurity)?
  /// Returns why a connection's other end may not be a peer, or nil if it may. Set before `listen`.
  package var connectionRejection: ((any Channel) -> String?)?
  /// The local state against which handshakes are validated.
  package internal(set) var view: Handshake.ValidationContext
  /// Peer addresses (`host:port`) that override the membership at startup. A newer membership
  /// clears them.
  package var addressOverrides = SortedMap<NodeID, String>()
  let logger: Logger
  private var random: SeededRandom
  private var members = SortedMap<NodeID, Member>()
  private var provisionalPeers = SortedMap<NodeID, PeerWithNewerMembership>()
  private var listeners: [any Channel] = []
  var links = SortedMap<PeerConnectionKey, OutgoingPeerLink>()
  /// TLS links that will replace outdated ones once they are open.
  var replacementLinks = SortedMap<PeerConnectionKey, OutgoingPeerLink>()
  private(set) var incomingConnections = SortedMap<PeerConnectionKey, IncomingPeerHandler>()
  /// Accepted connections that have not been authenticated, oldest first.
  private var pendingHandshakes: [IncomingPeerHandler] = []
  private var isClosed = false
  private var lastCloseReason: String?
  // The last rejection per node, so that a removed node's retries log only one line.
  private var rejections = SortedMap<NodeID, Handshake.Rejection>()
  /// Whether a peer reported that another process is using this node's ID. If so, this node dials
  /// the address listed for itself in the membership, so that a duplicate process running there
  /// also detects the conflict.
  private(set) var isSuspectedDuplicate = false

  /// - Parameter seed: seeds the backoff jitter.
  package init(
    on eventLoop: any EventLoop, as identity: Handshake.Identity,
    timing: PeerTimeouts = PeerTimeouts(),
    seed: UInt64, logger: Logger
  ) {
    self.eventLoop = eventLoop
    self.timing = timing
    self.logger = logger
    view = Handshake.ValidationContext(
      identity: identity, members: SortedMap(), configuration: .zero)
    random = SeededRandom(seed: seed)
  }

  // MARK: Membership

  /// Connects to new members, updates changed addresses, and closes links to removed members or
  /// replaced disks.
  package func setPeers(
    _ members: SortedMap<NodeID, Member>, configuration: LogIndex, level: FeatureLevel = .oldestLive
  ) {
    eventLoop.preconditionInEventLoop()
    guard !isClosed else { return }
    if view.configuration != .zero, configuration > view.configuration {
      addressOverrides = SortedMap()
    }
    view = Handshake.ValidationContext(
      identity: view.identity,
      members: SortedMap(members.map { ($0.0, $0.1.incarnation) }), configuration: configuration,
      level: level)
    self.members = members
    for (id, endpoint) in addressOverrides {
      _ = self.members.update(id) {
        $0 = $0.at(MemberEndpoints(id: id, peerAddress: endpoint, clientAddress: $0.clientAddress))
      }
    }
    _ = provisionalPeers.removeAll { configuration >= $1.configuration }
    connect()
    // Close incoming connections from nodes that were removed or whose disk was replaced. When such
    // a node reconnects, the handshake rejection tells it the reason. Peers with a newer membership
    // than this node's stay connected.
    let gone = incomingConnections.removeAll { key, connection in
      guard let hello = connection.hello else { return false }
      return view.members[key.peer] != hello.identity.incarnation
        && hello.configuration <= configuration
    }
    for (_, connection) in gone { connection.close() }
  }

  private func connect() {
    var wanted = members
    for provisional in provisionalPeers.values {
      wanted[provisional.member.id] = provisional.member
    }
    let stale = links.removeAll { key, link in
      wanted[key.peer].map { !link.connects(to: $0) } ?? true
    }
    for (_, link) in stale { stop(link) }
    for (_, link) in replacementLinks.removeAll(where: { key, _ in links[key] == nil }) {
      _ = link.stop()
    }
    for (key, link) in links { if let member = wanted[key.peer] { link.updateAddress(member) } }
    for member in wanted.values where member.id != view.identity.node || isSuspectedDuplicate {
      for kind in PeerChannelKind.allCases
      where member.id != view.identity.node || kind == .messages {
        let key = PeerConnectionKey(peer: member.id, channel: kind)
        guard links[key] == nil else { continue }
        let link = OutgoingPeerLink(to: member, kind, of: self)
        links[key] = link
        link.dial()
      }
    }
  }

  /// This node's peer address in the membership.
  var ownAddress: String { members[view.identity.node]?.peerAddress ?? "" }

  /// If a connecting peer has a newer membership than this node, opens an outgoing connection to
  /// the address in the peer's handshake. Without that connection, a lagging or empty node could
  /// not reply to the peer and so could not catch up.
  private func addProvisionalPeer(_ hello: Handshake.Hello) {
    guard view.identity.cluster != nil, hello.configuration > view.configuration,
      !hello.address.isEmpty, provisionalPeers.count < Limits.provisionalPeers
    else { return }
    let member = Member(
      id: hello.identity.node, incarnation: hello.identity.incarnation,
      peerAddress: hello.address, clientAddress: "")
    provisionalPeers[member.id] = PeerWithNewerMembership(
      member: member, configuration: hello.configuration)
    connect()
  }

  // MARK: Sending

  /// Queues `frame` for `peer`. Returns false if the frame was dropped; true does not guarantee
  /// delivery.
  @discardableResult
  package func send(_ frame: PeerFrame, to peer: NodeID) -> Bool {
    links[PeerConnectionKey(peer: peer, channel: frame.channel)]?.send(frame) ?? false
  }

  /// The total bytes of frames exchanged with all peers since startup.
  package internal(set) var sentBytes: UInt64 = 0
  package internal(set) var receivedBytes: UInt64 = 0

  /// Writes the queued frames of every outgoing connection. If a connection's write buffer is full,
  /// its remaining frames are sent when it becomes writable.
  package func flush() {
    for link in links.values { link.drain() }
  }

  /// Whether the outgoing message connection to `peer` is open.
  package func isConnected(to peer: NodeID) -> Bool {
    links[PeerConnectionKey(peer: peer, channel: .messages)]?.isOpen ?? false
  }

  /// The sockets on which the vipguard helper notifies peers that this node's addresses were
  /// released, ordered by peer. Pass them to vipguard immediately (SCM_RIGHTS, unix(7)). Never
  /// write to them or close them.
  package var guardedSockets: [CInt] {
    links.filter { $0.0.channel == .guarded }.compactMap { $0.1.socket }
  }

  /// The outbox counters and estimated queued bytes for a link, or nil for a non-member.
  package func traffic(
    to peer: NodeID, _ channel: PeerChannelKind
  ) -> (counters: Outbox.FrameCounters, waitingBytes: Int)? {
    links[PeerConnectionKey(peer: peer, channel: channel)].map { ($0.counters, $0.waitingBytes) }
  }

  /// The sum over the connections that carry data to `peer`. Nil unless both are open.
  package func segmentCounts(to peer: NodeID) -> SegmentCounts? {
    guard let messages = links[PeerConnectionKey(peer: peer, channel: .messages)]?.segmentCounts,
      let probes = links[PeerConnectionKey(peer: peer, channel: .snapshot)]?.segmentCounts
    else { return nil }
    return SegmentCounts(sent: messages.sent + probes.sent, lost: messages.lost + probes.lost)
  }

  // MARK: Lifecycle

  /// Starts listening on one more address, and returns it as bound.
  /// - Parameter freely: See `ServerBootstrap.bindFreely`.
  package func listen(on address: SocketAddress, freely: Bool = false)
    -> EventLoopFuture<SocketAddress>
  {
    eventLoop.preconditionInEventLoop()
    let bound = NIOLoopBound(self, eventLoop: eventLoop)
    var bootstrap = ServerBootstrap(group: eventLoop)
      .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
      .childChannelOption(.recvAllocator, value: SocketOptions.readAllocator)
      .childChannelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          try bound.value.configureIncoming(channel)
        }
      }
    for (option, value) in SocketOptions.connection(timing) {
      bootstrap = bootstrap.childChannelOption(option, value: value)
    }
    let channel = freely ? bootstrap.bindFreely(to: address) : bootstrap.bind(to: address)
    return channel.assumeIsolated().map {
      if self.isClosed { $0.close(promise: nil) } else { self.listeners.append($0) }
      return $0.localAddress ?? address
    }.nonisolated()
  }

  /// Stops listening and closes all connections, with no further delegate calls.
  package func close() -> EventLoopFuture<Void> {
    eventLoop.preconditionInEventLoop()
    isClosed = true
    delegate = nil
    for link in links.values { _ = link.stop() }
    for link in replacementLinks.values { _ = link.stop() }
    replacementLinks = SortedMap()
    for connection in incomingConnections.values { connection.close() }
    for handler in pendingHandshakes { handler.close() }
    links = SortedMap()
    incomingConnections = SortedMap()
    pendingHandshakes = []
    return .andAllSucceed(listeners.map { $0.close() }, on: eventLoop)
  }

  func jitter(_ draw: (inout SeededRandom) -> TimeSpan) -> TimeSpan { draw(&random) }

  private func stop(_ link: OutgoingPeerLink) {
    let wasOpen = link.isOpen
    let unsent = link.stop()
    if wasOpen { linkClosed(link, reset: false, unsent: unsent) }
  }
}

// MARK: Connection events

extension PeerConnectionManager {
  func linkOpened(_ link: OutgoingPeerLink) {
    if promoteReplacement(link) { return }
    if let remoteIdentity = link.remoteIdentity { closeDuplicates(of: remoteIdentity) }
    switch link.channelKind {
    case .messages: delegate?.peerHub(self, connectedTo: link.member.id)
    case .guarded: delegate?.peerHubChangedGuardedSockets(self)
    case .snapshot: break
    }
  }

  func linkClosed(_ link: OutgoingPeerLink, reset: Bool, unsent: [PeerFrame]) {
    switch link.channelKind {
    case .messages:
      let loss = PeerDisconnect(direction: .outgoing, reset: reset, unsent: unsent)
      delegate?.peerHub(self, disconnectedFrom: link.member.id, loss)
    case .guarded: delegate?.peerHubChangedGuardedSockets(self)
    case .snapshot: break
    }
  }

  func link(_ link: OutgoingPeerLink, failed failure: PeerLinkError) {
    guard link.channelKind == .messages else { return }
    delegate?.peerHub(self, cannotReach: link.member.id, failure)
  }

  /// A member rejected this node because another process uses its ID.
  func handleDuplicateRejection() {
    delegate?.peerHub(self, foundDuplicateOf: view.identity.node, at: ownAddress)
    guard !isSuspectedDuplicate else { return }
    isSuspectedDuplicate = true
    connect()
  }

  /// Called when this node dialed the address listed for itself in the membership and reached
  /// itself, so no duplicate process runs there. The peer that reported a duplicate had simply not
  /// noticed yet that this node restarted.
  private func clearDuplicateSuspicion() {
    isSuspectedDuplicate = false
    _ = links.remove(PeerConnectionKey(peer: view.identity.node, channel: .messages))?.stop()
  }

  /// Closes incoming connections from duplicates of `member`, that is, other processes running on a
  /// copy of its disk. Such connections can be accepted while the real member is unreachable.
  private func closeDuplicates(of member: Handshake.Identity) {
    let copies = incomingConnections.removeAll { _, connection in
      connection.hello.map { member.isDuplicated(by: $0.identity) } ?? false
    }
    for (_, copy) in copies { copy.close() }
  }

  func link(_ link: OutgoingPeerLink, foundDisk disk: DiskIncarnation, _ level: FeatureLevel) {
    guard link.channelKind == .messages else { return }
    delegate?.peerHub(self, identified: link.member.id, on: disk, supporting: level)
  }

  /// - Parameter endpoint: the remote address, for diagnostics.
  func validate(
    _ hello: Handshake.Hello, from endpoint: String, verifiedAs peer: VerifiedPeer?
  ) -> Handshake.Response {
    let node = hello.identity.node
    if let cluster = hello.identity.cluster { onMemberHello?(node, cluster) }
    let response =
      hasRemoved(peer) && hello.identity.cluster ?? view.identity.cluster == view.identity.cluster
      ? .refused(.unknownMember(node))
      : Handshake.validate(
        hello, against: view,
        existing: links[PeerConnectionKey(peer: node, channel: .messages)]?.remoteIdentity)
    switch response {
    case .welcome: rejections[node] = nil
    case .refused(.duplicateNode) where hello.identity == view.identity: clearDuplicateSuspicion()
    case .refused(let rejection):
      if rejection == .duplicateNode(node), hello.channel == .messages {
        delegate?.peerHub(self, foundDuplicateOf: node, at: endpoint)
      }
      if case .otherEpoch = rejection, let cluster = hello.identity.cluster,
        hello.channel == .messages
      {
        let observation = RecoveryEpochMismatch(
          cluster, node: node, address: endpoint, source: .incoming)
        delegate?.peerHub(self, foundOtherEpoch: observation)
      }
      if rejections[node] != rejection, rejections.count < Limits.provisionalPeers {
        rejections[node] = rejection
        let reason = rejection.description(rejecting: hello.identity)
        logger.warning("rejected a connection from node \(node.number) at \(endpoint): \(reason)")
      }
    }
    return response
  }

  func isMemberHost(_ host: String) -> Bool {
    links.values.contains { $0.channelKind == .messages && $0.isMemberHost(host) }
  }

  /// Returns false if there is no room for the connection or the hub is closed.
  ///
  /// At the limit of pending handshakes the new connection replaces an old one, because otherwise
  /// idle connections could keep members out. Other hosts never displace a member's TLS handshake.
  func beginHandshake(_ handler: IncomingPeerHandler) -> Bool {
    guard !isClosed else { return false }
    if pendingHandshakes.count >= Limits.pendingHandshakes {
      let lowest = pendingHandshakes.lazy.map(\.priority).min()
      guard let oldest = pendingHandshakes.first(where: { $0.priority == lowest }),
        handler.isFromMemberHost || !(oldest.isFromMemberHost && oldest.isEncrypted)
      else { return false }
      endHandshake(oldest, "more than \(Limits.pendingHandshakes) handshakes were pending")
      oldest.close()
    }
    guard pendingHandshakes.count + incomingConnections.count < Limits.incoming else {
      return false
    }
    pendingHandshakes.append(handler)
    return true
  }

  func endHandshake(_ handler: IncomingPeerHandler, _ reason: String?) {
    pendingHandshakes.removeAll { $0 === handler }
    // Log a repeated reason only once.
    guard let reason, reason != lastCloseReason else { return }
    lastCloseReason = reason
    logger.warning("closed an unauthenticated peer connection: \(reason)")
  }

  func incomingOpened(
    _ handler: IncomingPeerHandler, _ key: PeerConnectionKey, _ hello: Handshake.Hello
  ) {
    let older = incomingConnections[key]
    incomingConnections[key] = handler
    older?.close(replacedBy: handler)
    addProvisionalPeer(hello)
    links[key]?.sourceHost = handler.remoteHost
    links[key]?.retryNow()
  }

  func incomingClosed(_ handler: IncomingPeerHandler, _ key: PeerConnectionKey, reset: Bool) {
    guard incomingConnections[key] === handler else { return }
    incomingConnections[key] = nil
    guard key.channel == .messages else { return }
    let loss = PeerDisconnect(direction: .incoming, reset: reset, unsent: [])
    delegate?.peerHub(self, disconnectedFrom: key.peer, loss)
  }

  func incoming(_ handler: IncomingPeerHandler, failed error: PeerError, as key: PeerConnectionKey?)
  {
    let peer = key.map { "node \($0.peer.number)" } ?? handler.remoteHost
    logger.error("closed a peer connection from \(peer): \(error.cause)")
  }

  func deliver(_ frame: PeerFrame, from peer: NodeID, of cluster: ClusterID?) {
    guard view.identity.cluster == nil, let cluster else {
      delegate?.peerHub(self, received: frame, from: peer)
      return
    }
    delegate?.peerHub(self, admittedTo: cluster)
  }

  func finishedReading() { delegate?.peerHubFinishedReading(self) }
}

/// A temporary record of a peer whose membership is newer than this node's. The local membership
/// may not list that peer yet, or may list an outdated disk or address for it. The record is
/// removed once the local membership catches up.
struct PeerWithNewerMembership {
  let member: Member
  /// The log index of the peer's membership.
  let configuration: LogIndex
}
