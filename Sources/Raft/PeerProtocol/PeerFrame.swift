package import BinaryCodec
package import ClientProtocol
package import RaftTypes

/// A frame exchanged between members after the handshake.
package enum PeerFrame: Hashable, Sendable {
  /// A Raft message. It may be dropped, because Raft retransmits as needed.
  case raft(Envelope)
  /// A client request forwarded to the leader. Never silently dropped and never sent twice (pitfall
  /// 60).
  case forward(PeerRPCMessage)
  /// The reply to the forwarded request with the same ID.
  case forwardReply(PeerRPCMessage)
  case statusRequest(PeerRPCMessage)
  case statusReply(PeerRPCMessage)
  /// Requests part of a snapshot file to repair the sender's corrupt copy. May be dropped.
  case chunkRequest(SnapshotChunkRequest)
  case chunkReply(SnapshotRepairChunk)
  /// The sender has released the virtual IP for this term and can send no more packets from it.
  /// Sent by the node, or by its vipguard helper if the node has failed.
  case addressReleased(Term)
  /// The sender has released the service address with this assignment number and can send no more
  /// packets from it. Sent by the vipguard helper of a failed node.
  case assignmentReleased(UInt64)
  /// The client TCP connections that are open on the sender's virtual IP. Delivery is best effort.
  case flows(VIPConnectionUpdate)
  /// May be dropped.
  indirect case balancer(BalancerUpdate)
  /// May be dropped.
  indirect case probe(PeerProbe)
  /// May be dropped.
  indirect case path(PathReport)
}

/// A request or reply between peers, with an ID and an opaque body.
package struct PeerRPCMessage: Hashable, Sendable {
  /// Chosen by the requester and unique within its process.
  package let id: UInt64
  package let bytes: Bytes

  package init(id: UInt64, bytes: Bytes) {
    self.id = id
    self.bytes = bytes
  }
}

/// The connections that a node dials to each peer.
package enum PeerChannelKind: UInt8, Sendable, CaseIterable {
  /// The main connection, which carries Raft messages and forwarded requests but no snapshot
  /// chunks.
  case messages = 1
  /// Snapshot chunks and link probes, so that they never delay a heartbeat (pitfall 39).
  case snapshot = 2
  /// A connection that stays idle until the node fails. The node's vipguard helper then uses it to
  /// announce that the node's addresses are released. A shared connection would not work, because
  /// the failed node could have left a partly written frame on it.
  case guarded = 3
}

/// Determines a frame's send priority in an `Outbox`, and what happens to it on overflow.
package enum FrameTrafficClass: Sendable, CaseIterable {
  /// Small and time-bound Raft messages: heartbeats, votes, every reply.
  case priority
  /// Data frames that are not urgent: appends, snapshot chunks and flow updates.
  case bulk
  /// A request or reply that a caller is waiting for. It is not retransmitted.
  case call
}

extension PeerFrame {
  /// The connection that this frame travels on.
  package var channel: PeerChannelKind {
    switch self {
    case .raft(let envelope):
      if case .snapshotChunk = envelope.message { .snapshot } else { .messages }
    case .probe(.report): .messages
    case .chunkReply, .probe: .snapshot
    case .addressReleased, .assignmentReleased: .guarded
    case .forward, .forwardReply, .statusRequest, .statusReply, .chunkRequest, .flows, .balancer,
      .path:
      .messages
    }
  }

  package var frameClass: FrameTrafficClass {
    switch self {
    case .forward, .forwardReply, .statusRequest, .statusReply: .call
    case .chunkRequest, .addressReleased, .assignmentReleased, .probe, .path: .priority
    case .chunkReply, .flows, .balancer: .bulk
    case .raft(let envelope):
      switch envelope.message {
      // Even an empty append is bulk: if it overtook earlier appends, the follower would reject it.
      case .append, .snapshotChunk, .repairReply: .bulk
      case .preVoteRequest, .preVoteReply, .voteRequest, .voteReply, .appendReply, .heartbeat,
        .heartbeatReply, .snapshotReply, .timeoutNow, .readIndexRequest, .readIndexReply,
        .repairRequest:
        .priority
      }
    }
  }
}
