internal import Determinism
internal import PeerProtocol
internal import RaftTypes
internal import Replica

// Frame delivery, disconnects and reconnects.
extension SimulatedCluster {
  func send(_ outbound: OutboundFrame, from node: SimulatedNode) {
    let to = Int(outbound.to.number) - 1
    guard nodes.indices.contains(to), to != node.nodeIndex else { return }
    let frame = outbound.frame
    guard mayCampaign || !frame.isCampaign else { return }
    if case .probe(.request) = frame {
      enqueue(.segments(network[node.nodeIndex, to].segments, to: outbound.to), to: node)
    }
    traceCall(frame, "is sent to \(outbound.to)", at: node.nodeIndex)
    switch network.send(frame, from: node.nodeIndex, to: to, at: now) {
    case .lost: break
    case .arrives(let time, let again):
      let packet = Packet(
        from: node.nodeIndex, to: to, generation: network.generation(node.nodeIndex, to),
        frame: frame)
      eventQueue.add(.arrival(packet), at: time)
      if let again { eventQueue.add(.arrival(packet), at: again) }
    case .queued: network[node.nodeIndex, to].waiting.append(frame)
    case .notConnected:
      if frame.frameClass == .call { enqueue(.unsent(frame, to: outbound.to), to: node) }
    case .breaks(let time):
      let generation = network.generation(node.nodeIndex, to)
      eventQueue.add(.linkBreaks(from: node.nodeIndex, to: to, generation: generation), at: time)
    }
  }

  func deliver(_ packet: Packet) {
    // Drop a forwarded client call if its connection has closed. Raft messages are still delivered,
    // because Raft must tolerate late messages.
    if packet.frame.frameClass == .call,
      network.generation(packet.from, packet.to) != packet.generation
    {
      return traceCall(packet.frame, "is lost with its connection", at: packet.to)
    }
    traceCall(packet.frame, "arrives", at: packet.to)
    enqueue(.frame(packet.frame, from: nodes[packet.from].id), to: nodes[packet.to])
  }

  private func traceCall(_ frame: PeerFrame, _ event: @autoclosure () -> String, at index: Int) {
    guard transcript.isTracing else { return }
    if case .forward(let call) = frame { note("\(nodes[index].id)", "call \(call.id) \(event())") }
    if case .forwardReply(let reply) = frame {
      note("\(nodes[index].id)", "reply \(reply.id) \(event())")
    }
  }

  /// Closes the connection that `from` dialed. Each end is notified after its own random delay.
  func disconnect(_ from: Int, _ to: Int, reset: Bool) {
    guard network[from, to].isUp else { return }
    let unsent = network.disconnect(from: from, to: to)
    let (sender, receiver) = (nodes[from], nodes[to])
    if sender.isUp {
      schedule(
        .linkLost(
          to: from, runID: sender.runID, peer: receiver.id,
          PeerDisconnect(direction: .outgoing, reset: reset, unsent: unsent)), in: network.delay())
    }
    if receiver.isUp {
      schedule(
        .linkLost(
          to: to, runID: receiver.runID, peer: sender.id,
          PeerDisconnect(direction: .incoming, reset: reset, unsent: [])), in: network.delay())
    }
    redial(from, to)
  }

  func redial(_ from: Int, _ to: Int) {
    let generation = network[from, to].generation
    schedule(
      .dial(from: from, to: to, generation: generation),
      in: network.random.span(from: .milliseconds(1), to: network.maxRedialDelay))
  }

  func dial(_ from: Int, _ to: Int, _ generation: UInt64) {
    guard network[from, to].generation == generation, !network[from, to].isUp, nodes[from].isUp
    else { return }
    let acceptor = nodes[to].isUp ? nodes[to] : era.neighbor?.nodes[to] ?? nodes[to]
    guard acceptor.pausedUntil == nil, network.canConnect(from, to),
      shakeHands(nodes[from], acceptor)
    else { return redial(from, to) }
    network[from, to].isUp = true
  }

  func reportLevel(of peer: SimulatedNode, to node: SimulatedNode) {
    enqueue(.peerLevel(peer.id, min(node.supportedLevel, peer.supportedLevel)), to: node)
  }

  /// Applies a new peer set, and closes the connections to the peers that it rejects.
  func setPeers(_ peers: PeerSet, of node: SimulatedNode, _ process: NodeProcess) {
    process.peers = peers
    for peer in nodes where peer !== node && rejects(peer, at: node) {
      disconnect(node.nodeIndex, peer.nodeIndex, reset: false)
      disconnect(peer.nodeIndex, node.nodeIndex, reset: false)
    }
  }

  func endStall(_ from: Int, _ to: Int) {
    guard let until = network[from, to].stalledUntil, until <= now else { return }
    network[from, to].stalledUntil = nil
    let waiting = network[from, to].waiting
    network[from, to].waiting = []
    for frame in waiting { resend(frame, from, to) }
  }

  /// Sends a frame that was queued while its connection was stalled.
  func resend(_ frame: PeerFrame, _ from: Int, _ to: Int) {
    send(OutboundFrame(to: nodes[to].id, frame: frame), from: nodes[from])
  }
}

extension PeerFrame {
  /// Whether this is a vote or pre-vote request that is not part of a leadership transfer.
  fileprivate var isCampaign: Bool {
    guard case .raft(let envelope) = self else { return false }
    return switch envelope.message {
    case .preVoteRequest(let request), .voteRequest(let request): !request.isTransfer
    case _: false
    }
  }
}
