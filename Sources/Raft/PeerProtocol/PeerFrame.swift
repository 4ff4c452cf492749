package import BinaryCodec
package import RaftTypes

/// A frame exchanged between members after the handshake.
package enum PeerFrame: Hashable, Sendable {
  /// A Raft message. It may be dropped, because Raft retransmits as needed.
  case raft(Envelope)
  /// A client request forwarded to the leader. Never silently dropped and never sent twice (pitfall
  /// 60).
  case forward(PeerCall)
  /// The reply to the forwarded request with the same ID.
  case forwardReply(PeerCall)
  case statusRequest(PeerCall)
  case statusReply(PeerCall)
  /// Requests part of a snapshot file to repair the sender's corrupt copy. May be dropped.
  case chunkRequest(SnapshotChunkRequest)
  case chunkReply(SnapshotRepairChunk)
  /// The sender has released the virtual IP for this term and can send no more packets from it.
  /// Sent by the node, or by its guard if the node has failed.
  case addressReleased(Term)
  /// The sender's assignment of a service address has ended, and it can send no more packets from
  /// that address. Sent by the guard when its node has failed.
  case assignmentReleased(UInt64)
  /// The sender's connections through the virtual IP. May be lost.
  case flows(FlowUpdate)
}

/// A request or reply between peers, with an ID and an opaque body.
package struct PeerCall: Hashable, Sendable {
  /// Chosen by the requester and unique within its process.
  package let id: UInt64
  package let bytes: Bytes

  package init(id: UInt64, bytes: Bytes) {
    self.id = id
    self.bytes = bytes
  }
}

/// The connections that a node dials to each peer.
package enum ChannelKind: UInt8, Sendable, CaseIterable {
  /// Everything but snapshot chunks.
  case messages = 1
  /// Snapshot chunks only, so that they never delay a heartbeat (pitfall 39).
  case snapshot = 2
  /// Idle until the node fails, when its guard sends the release notice. A dedicated connection
  /// ensures that no partly written frame precedes the notice.
  case guarded = 3
}

/// How an outbox treats a frame.
package enum FrameClass: Sendable, CaseIterable {
  /// Small and time-bound Raft messages: heartbeats, votes, every reply.
  case priority
  /// Data frames that are not urgent: appends with entries, snapshot chunks and flow updates.
  case bulk
  /// A request or reply that a caller is waiting for. It is not retransmitted.
  case call
}

extension PeerFrame {
  /// The connection that this frame travels on.
  package var channel: ChannelKind {
    switch self {
    case .raft(let envelope):
      if case .snapshotChunk = envelope.message { .snapshot } else { .messages }
    case .chunkReply: .snapshot
    case .addressReleased, .assignmentReleased: .guarded
    case .forward, .forwardReply, .statusRequest, .statusReply, .chunkRequest, .flows:
      .messages
    }
  }

  package var frameClass: FrameClass {
    switch self {
    case .forward, .forwardReply, .statusRequest, .statusReply: .call
    case .chunkRequest, .addressReleased, .assignmentReleased: .priority
    case .chunkReply, .flows: .bulk
    case .raft(let envelope):
      switch envelope.message {
      case .append(let append): append.entries.isEmpty ? .priority : .bulk
      case .snapshotChunk, .repairReply: .bulk
      case .preVoteRequest, .preVoteReply, .voteRequest, .voteReply, .appendReply, .heartbeat,
        .heartbeatReply, .snapshotReply, .timeoutNow, .readIndexRequest, .readIndexReply,
        .repairRequest:
        .priority
      }
    }
  }
}
