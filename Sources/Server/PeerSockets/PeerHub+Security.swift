internal import BinaryCodec
internal import Determinism
internal import NIOCore
package import PeerProtocol
package import RaftTypes

extension PeerHub {
  func takeIn(_ channel: any Channel) throws {
    let handler = IncomingHandler(of: self)
    if let security {
      try channel.pipeline.syncOperations.addHandler(EncryptionDetector(security, handler))
    }
    try channel.pipeline.syncOperations.addHandler(handler)
  }

  /// Why who says `hello` is not believed; nil when it is.
  func doubt(_ hello: Handshake.Hello, shownBy peer: ProvenPeer?) -> String? {
    let node = hello.identity.node
    guard let peer else {
      return "the peer claims to be node \(node.number) but presented no certificate"
    }
    guard peer.node != node else { return nil }
    return
      """
      the peer claims to be node \(node.number) but presented the certificate of node \
      \(peer.node.number)
      """
  }

  /// Whether a node was a member and is none any more.
  ///
  /// One that the own membership does not know may belong to a newer one. If it was let in before
  /// the own membership stood, it was removed by it.
  func hasRemoved(_ peer: ProvenPeer?) -> Bool {
    guard let peer, view.identity.cluster != nil else { return false }
    return view.members[peer.node] == nil && peer.since < view.configuration
  }

  /// Encrypts the connections that were opened before this node could, without a gap: a new one
  /// takes the place of the old one once it is open. To be called now and then.
  package func encryptOpenLinks() {
    guard let security else { return }
    for (key, link) in links where link.isOpen && !link.isEncrypted && successors[key] == nil {
      let successor = OutgoingLink(to: link.member, key.channel, of: self)
      successors[key] = successor
      successor.dial()
    }
    guard !security.allowsPlain else { return }
    for arrival in arrivals.values where !arrival.isEncrypted { arrival.hangUp() }
  }

  /// Connections between this node and others that anybody can read.
  package var plainConnections: Int {
    links.values.count { $0.isOpen && !$0.isEncrypted } + arrivals.values.count { !$0.isEncrypted }
  }

  /// Whether the link was to take another's place; it is given up then.
  func abandon(_ link: OutgoingLink) -> Bool {
    let key = LinkKey(peer: link.member.id, channel: link.channelKind)
    guard successors[key] === link else { return false }
    successors[key] = nil
    _ = link.stop()
    return true
  }

  /// Whether the link has taken another's place.
  func succeed(_ link: OutgoingLink) -> Bool {
    let key = LinkKey(peer: link.member.id, channel: link.channelKind)
    guard successors[key] === link else { return false }
    successors[key] = nil
    let unsent = links[key]?.retire() ?? []
    links[key] = link
    for frame in unsent { _ = link.send(frame) }
    link.drain()
    if key.channel == .guarded { delegate?.peerHubChangedGuardedSockets(self) }
    return true
  }

  /// The newest membership that this node knows.
  package var knownMembership: LogIndex { view.configuration }

  /// The membership that this node belongs to, as far as it knows; nil: to none.
  package var ownMembership: LogIndex? {
    view.members[view.identity.node] == nil ? nil : view.configuration
  }

  /// What the guard is to say for this node when it is dead.
  package func lastWord(_ frame: PeerFrame) -> [UInt8] {
    var writer = ByteWriter()
    if let security, let cluster = view.identity.cluster,
      let signature = security.sign(
        LastWord.signed(frame, by: view.identity.node, of: cluster))
    {
      LastWord(frame, signature: signature).write(to: &writer)
    } else {
      frame.write(to: &writer)
    }
    return writer.bytes
  }
}
