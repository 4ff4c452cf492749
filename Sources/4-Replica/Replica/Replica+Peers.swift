internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import PeerProtocol
internal import RaftCore
internal import RaftTypes
internal import VirtualIP

// Messages of other nodes, and calls on their way to the leader.
extension Replica {
  mutating func receive(_ frame: PeerFrame, from peer: NodeID) {
    switch frame {
    case .raft(let envelope):
      // A message that names another sender than the connection's is dropped.
      if envelope.from == peer { inputs.append(.received(envelope)) }
      if !disksMet.isEmpty, case .heartbeatReply = envelope.message { tellDisk(of: peer) }
    case .forward(let call):
      do throws(DecodingFault) {
        begin(try ClientCall(decoding: call.bytes), .peer(peer, id: call.id))
      } catch {
        deliver(
          .failed(
            ClientError(
              .badRequest,
              "the forwarded call could not be read (\(error)): are all nodes of one version?",
              outcome: .notApplied, retryable: false)), to: .peer(peer, id: call.id))
      }
    case .forwardReply(let reply): forwardAnswered(reply, from: peer)
    case .statusRequest(let request):
      let answer = ownReport.answer(to: request.bytes)
      send(.statusReply(PeerCall(id: request.id, bytes: answer)), to: peer)
    case .statusReply(let reply): statusAnswered(reply, from: peer)
    case .pieceRequest(let request):
      effects.snapshots.append(.readPiece(request, for: peer))
    case .pieceReply(let piece): receive(piece, from: peer)
    case .addressReleased(let term): addressWasReleased(term, by: peer)
    case .holdReleased(let number): services.director.released(number, by: peer)
    case .flows(let update): inherited.take(update)
    }
  }

  /// Only a leader takes a new disk in, and the connection that showed it may be older than this
  /// leadership: one that begins with a snapshot is not refused, as its membership looks newer. An
  /// answer to a heartbeat proves that the connection still stands.
  private mutating func tellDisk(of peer: NodeID) {
    guard core.isLeader, let disk = disksMet[peer] else { return }
    if core.membership?.members[peer]?.incarnation == disk {
      disksMet[peer] = nil
    } else {
      inputs.append(.peerDisk(peer, disk))
    }
  }

  private mutating func forwardAnswered(_ answer: PeerCall, from peer: NodeID) {
    let ticket = answer.id &- lifeMark
    guard calls[ticket]?.stage == .forwarded(peer) else { return }
    do throws(DecodingFault) {
      let reply = try ClientReply(decoding: answer.bytes)
      if case .failed(let error) = reply.body, error.code == .notLeader,
        error.outcome == .notApplied
      {
        // It had no effect there: it may go to the next leader.
        enqueue(ticket)
        return
      }
      guard let ended = calls.remove(ticket) else { return }
      deliver(ClientReply(stamp: reply.stamp, body: ended.qualified(reply.body)), to: ended.origin)
    } catch {
      fail(
        ticket,
        ClientError(
          .internalError,
          "the leader's answer could not be read (\(error)): are all nodes of one version?",
          outcome: .unknown, retryable: false))
    }
  }

  /// A frame that certainly did not leave: the call it carries had no effect.
  mutating func notSent(_ frame: PeerFrame, to peer: NodeID) {
    guard case .forward(let call) = frame else { return }
    let ticket = call.id &- lifeMark
    if calls[ticket]?.stage == .forwarded(peer) { enqueue(ticket) }
  }

  /// After a broken connection, calls that had not been sent wait for a leader again. The others
  /// may have reached the leader, so they are not sent twice (pitfall 60).
  mutating func linkLost(_ peer: NodeID, _ loss: LinkLoss) {
    for frame in loss.unsent { notSent(frame, to: peer) }
    switch loss.direction {
    case .outgoing: inputs.append(.peerReset(peer))
    case .incoming:
      if loss.reset {
        inputs.append(.connectionLost(peer))
        services.director.lost(peer)
      }
    }
    for ticket in calls.tickets where calls[ticket]?.stage == .forwarded(peer) {
      guard let call = calls[ticket] else { continue }
      fail(
        ticket,
        ClientError(
          .connectionLost,
          "the connection to the leader broke: the request may or may not have taken effect",
          outcome: call.hasEffect ? .unknown : .notApplied, retryable: !call.isWrite))
    }
  }
}
