internal import BinaryCodec
internal import Determinism
internal import LoopEnvironment
internal import NIOCore
package import PeerProtocol
package import RaftTypes

extension PeerConnectionManager {
  func configureIncoming(_ channel: any Channel) throws {
    let handler = IncomingPeerHandler(of: self)
    if let security {
      try channel.pipeline.syncOperations.addHandler(handler.makeTLSDetector(security))
    }
    try channel.pipeline.syncOperations.addHandler(handler)
  }

  /// Why the hello does not match the peer's certificate, or nil if it does.
  func identityMismatch(_ hello: Handshake.Hello, verifiedAs peer: VerifiedPeer?) -> String? {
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

  /// Whether the peer has been removed from the cluster.
  ///
  /// A peer that is missing from this node's membership was either removed or added later. Its
  /// certificate records a log index at which it was already admitted. If this node's membership is
  /// newer than that index, the peer was removed.
  func hasRemoved(_ peer: VerifiedPeer?) -> Bool {
    guard let peer, view.identity.cluster != nil else { return false }
    return view.members[peer.node] == nil && peer.since < view.configuration
  }

  /// Replaces plaintext connections and those with an outdated certificate, without interrupting
  /// traffic. Each stays in use until a new TLS connection to the same peer is open. Call this
  /// periodically.
  package func replaceOutdatedLinks() {
    guard let security else { return }
    for (key, link) in links where link.isOutdated && replacementLinks[key] == nil {
      let replacement = OutgoingPeerLink(to: link.member, key.channel, of: self)
      replacementLinks[key] = replacement
      replacement.dial()
    }
    guard !security.allowsPlaintext else { return }
    for connection in incomingConnections.values where !connection.isEncrypted {
      connection.disconnect()
    }
  }

  /// The number of plaintext peer connections.
  package var plaintextConnectionCount: Int {
    links.values.count { $0.isOpen && !$0.isEncrypted }
      + incomingConnections.values.count { !$0.isEncrypted }
  }

  /// Stops `link` if it was being opened to replace an outdated one. Returns false for any other
  /// link.
  func abandonReplacement(_ link: OutgoingPeerLink) -> Bool {
    let key = PeerConnectionKey(peer: link.member.id, channel: link.channelKind)
    guard replacementLinks[key] === link else { return false }
    replacementLinks[key] = nil
    _ = link.stop()
    return true
  }

  /// Switches traffic to `link` if it was opened to replace an outdated one. Returns false for any
  /// other link.
  func promoteReplacement(_ link: OutgoingPeerLink) -> Bool {
    let key = PeerConnectionKey(peer: link.member.id, channel: link.channelKind)
    guard replacementLinks[key] === link else { return false }
    replacementLinks[key] = nil
    let unsent = links[key]?.closeAfterFlush() ?? []
    links[key] = link
    for frame in unsent { _ = link.send(frame) }
    link.drain()
    if key.channel == .guarded { delegate?.peerHubChangedGuardedSockets(self) }
    return true
  }

  /// The log index of this node's latest membership.
  package var membershipIndex: LogIndex { view.configuration }

  /// The log index of the latest membership, or nil if that excludes this node.
  package var membershipIndexIfMember: LogIndex? {
    view.members[view.identity.node] == nil ? nil : view.configuration
  }

  /// Encodes the address release notice that the vipguard helper sends to peers if this node dies.
  /// The notice is signed if TLS is enabled.
  package func encodeReleaseNotice(_ frame: PeerFrame) -> [UInt8] {
    var writer = ByteWriter()
    if let security, let cluster = view.identity.cluster,
      let signature = security.sign(
        SignedAddressReleaseNotice.signingInput(frame, by: view.identity.node, of: cluster))
    {
      SignedAddressReleaseNotice(frame, signature: signature).write(to: &writer)
    } else {
      frame.write(to: &writer)
    }
    return writer.bytes
  }
}

extension IncomingPeerHandler {
  /// Tells TLS from plaintext by the first three bytes. A plaintext handshake starts with its
  /// length, and a TLS record header read as a length would exceed the limit.
  fileprivate func makeTLSDetector(_ security: any PeerSecurity) -> TLSDetector {
    TLSDetector(reading: 3) { [self] isTLS, bytes, insert in
      guard isTLS else {
        if security.allowsPlaintext || Self.isMTUProbe(bytes) { return true }
        reject(
          "the peer does not use TLS, but tls.members is on here; rejoin it with kvctl setup --join"
        )
        return false
      }
      do { try insert(security.makeServerHandler(isFromMemberHost: isFromMemberHost)) } catch {
        reject("cannot start TLS: \(error.shortDescription)")
        return false
      }
      isEncrypted = true
      return true
    }
  }
}
