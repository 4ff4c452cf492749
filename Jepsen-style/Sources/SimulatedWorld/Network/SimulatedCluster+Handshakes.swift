internal import Determinism
internal import PeerProtocol
internal import RaftCore
internal import RaftTypes
internal import Replica
internal import SimulatedStorage
internal import WriteAheadLog

// Opens peer connections with the production `Handshake`, and passes its results to the replica and
// the `RecoveryEpochMonitor` as a node's sockets do.
extension SimulatedCluster {
  /// - Parameter acceptor: Whatever runs on the dialed machine. It may belong to another era.
  /// - Returns: Whether the connection is open.
  func shakeHands(_ dialer: SimulatedNode, _ acceptor: SimulatedNode) -> Bool {
    guard let expected = expectedDisk(of: acceptor, at: dialer),
      let hello = dialer.hello(to: acceptor),
      let ours = context(of: dialer, facing: acceptor),
      let theirs = context(of: acceptor, facing: dialer)
    else { return false }
    switch Handshake.validate(hello, against: theirs) {
    case .refused(let rejection):
      handle(rejection, of: hello, from: dialer, by: acceptor)
      return false
    case .welcome(let common, let identity):
      if identity.cluster != cluster {
        reportViolation("epochs: \(acceptor.id) of another epoch accepts \(dialer.id)")
      }
      // An earlier release would have responded with its own highest level.
      let level = min(common, acceptor.supportedLevel)
      enqueue(.peerDisk(identity.node, identity.incarnation), to: dialer)
      enqueue(.peerLevel(identity.node, level), to: dialer)
      return Handshake.validate(
        level, identity, expecting: acceptor.id, on: expected, against: ours)
        == nil
    }
  }

  /// Whether `node` would now reject a handshake of `peer`.
  func rejects(_ peer: SimulatedNode, at node: SimulatedNode) -> Bool {
    guard let hello = peer.hello(to: node), let context = context(of: node, facing: peer),
      case .refused = Handshake.validate(hello, against: context)
    else { return false }
    return true
  }

  private func handle(
    _ rejection: Handshake.Rejection, of hello: Handshake.Hello, from dialer: SimulatedNode,
    by acceptor: SimulatedNode
  ) {
    if rejection == .unknownMember(dialer.id) {
      reach(.nonMemberRejected)
      enqueue(.rejected(by: acceptor.id), to: dialer)
    }
    guard case .otherEpoch(let other) = rejection else { return }
    observe(
      RecoveryEpochMismatch(other, node: acceptor.id, address: "", source: .member), at: dialer)
    era.neighbor?.observe(
      RecoveryEpochMismatch(cluster, node: dialer.id, address: hello.address, source: .incoming),
      at: acceptor)
  }

  private func observe(_ mismatch: RecoveryEpochMismatch, at node: SimulatedNode) {
    guard let process = node.process else { return }
    let event = process.epochs.observe(
      mismatch, in: process.replica.state.core.membership, at: node.clock.local(now))
    guard case .superseded = event else { return }
    note("\(node.id)", "is superseded by \(mismatch.cluster.epochText)")
    try? process.epochs.record.write(node.disk)
    enqueue(.superseded(process.epochs.supersession), to: node)
  }

  /// The disk that `node` expects at the peer's address, or nil if it does not dial there. It dials
  /// its members, and back to a peer with a newer configuration.
  private func expectedDisk(of peer: SimulatedNode, at node: SimulatedNode) -> DiskIncarnation? {
    let hasCalled = era.admitsNonMembers || network[peer.nodeIndex, node.nodeIndex].isUp
    if hasCalled, peer.peerConfiguration > node.peerConfiguration { return peer.incarnation }
    return node.process?.peers?.members[peer.id]?.incarnation
      ?? (era.admitsNonMembers ? peer.incarnation : nil)
  }

  private func context(of node: SimulatedNode, facing peer: SimulatedNode)
    -> Handshake.ValidationContext?
  {
    guard let process = node.process else { return nil }
    // A handshake looks up only the other end.
    let disk =
      process.peers?.members[peer.id]?.incarnation
      ?? (era.admitsNonMembers ? peer.incarnation : nil)
    return Handshake.ValidationContext(
      identity: process.identity, members: SortedMap(disk.map { [(peer.id, $0)] } ?? []),
      configuration: node.peerConfiguration, level: process.peers?.level ?? .first)
  }
}

extension SimulatedNode {
  fileprivate var peerConfiguration: LogIndex { process?.peers?.configuration ?? .zero }

  fileprivate func hello(to peer: SimulatedNode) -> Handshake.Hello? {
    guard let process else { return nil }
    return Handshake.Hello(
      levels: min(process.peers?.level ?? .first, supportedLevel)...supportedLevel,
      identity: process.identity, expects: peer.id, channel: .messages,
      configuration: peerConfiguration, address: "\(id):1")
  }
}
