internal import BinaryCodec
internal import Determinism
internal import EntryFormat
internal import RaftTypes

/// The wire encoding of an `Envelope`, which forms the body of a Raft frame.
///
/// ```
/// from u64 | to u64 | term u64 | message u8 | fields of the message, as declared
/// ```
/// A log position is a u64 term and a u64 index. An entry list is a u32 count followed by each
/// entry in `EntryFormat`.
enum MessageFormat {
  enum MessageTypeTag: UInt8 {
    case preVoteRequest = 1
    case preVoteReply = 2
    case voteRequest = 3
    case voteReply = 4
    case append = 5
    case appendAccepted = 6
    case appendRejected = 7
    case heartbeat = 8
    case heartbeatReply = 9
    case snapshotChunk = 10
    case snapshotReply = 11
    case timeoutNow = 12
    case readIndexRequest = 13
    case readIndexReply = 14
    case repairRequest = 15
    case repairReply = 16
  }

  /// Returns the approximate encoded size in bytes. Membership sizes are estimated, and all small
  /// fixed-layout messages use one upper bound.
  static func size(of envelope: Envelope) -> Int {
    switch envelope.message {
    case .append(let append):
      return 53 + append.entries.reduce(0) { $0 + EntryFormat.size(of: $1) }
    case .snapshotChunk(let chunk):
      return 93 + 64 * chunk.snapshot.membership.members.count + chunk.bytes.count
    case .repairRequest(let request): return 29 + 16 * request.wanted.count
    case .repairReply(let reply):
      return 33 + 16 * reply.absent.count
        + reply.entries.reduce(0) { $0 + EntryFormat.size(of: $1) }
    case .preVoteRequest, .preVoteReply, .voteRequest, .voteReply, .appendReply, .heartbeat,
      .heartbeatReply, .snapshotReply, .timeoutNow, .readIndexRequest, .readIndexReply:
      return 72
    }
  }

  static func write(_ envelope: Envelope, to writer: inout ByteWriter) {
    writer.write(envelope.from.number)
    writer.write(envelope.to.number)
    writer.write(envelope.term.number)
    switch envelope.message {
    case .preVoteRequest(let request): write(request, .preVoteRequest, to: &writer)
    case .preVoteReply(let reply): write(reply, .preVoteReply, to: &writer)
    case .voteRequest(let request): write(request, .voteRequest, to: &writer)
    case .voteReply(let reply): write(reply, .voteReply, to: &writer)
    case .append(let append): write(append, to: &writer)
    case .appendReply(let reply): write(reply, to: &writer)
    case .heartbeat(let heartbeat):
      writer.write(MessageTypeTag.heartbeat.rawValue)
      writer.write(heartbeat.round)
      writer.write(heartbeat.commit.number)
      write(heartbeat.agreed, to: &writer)
    case .heartbeatReply(let reply): write(reply, to: &writer)
    case .snapshotChunk(let chunk): write(chunk, to: &writer)
    case .snapshotReply(let reply):
      writer.write(MessageTypeTag.snapshotReply.rawValue)
      MembershipFormat.write(reply.position, to: &writer)
      writer.write(reply.received)
    case .timeoutNow(let timeoutNow):
      writer.write(MessageTypeTag.timeoutNow.rawValue)
      MembershipFormat.write(timeoutNow.lastLog, to: &writer)
    case .readIndexRequest(let request):
      writer.write(MessageTypeTag.readIndexRequest.rawValue)
      writer.write(request.ticket)
    case .readIndexReply(let reply):
      writer.write(MessageTypeTag.readIndexReply.rawValue)
      writer.write(reply.ticket)
      writer.write(optional: reply.index) { $0.write($1.number) }
    case .repairRequest(let request):
      writer.write(MessageTypeTag.repairRequest.rawValue)
      write(request.wanted, to: &writer)
    case .repairReply(let reply):
      writer.write(MessageTypeTag.repairReply.rawValue)
      write(reply.absent, to: &writer)
      writer.write(UInt32(reply.entries.count))
      for entry in reply.entries { EntryFormat.write(entry, to: &writer) }
    }
  }

  private static func write(_ positions: [LogPosition], to writer: inout ByteWriter) {
    writer.write(UInt32(positions.count))
    for position in positions { MembershipFormat.write(position, to: &writer) }
  }

  private static func write(_ checksum: StateChecksum?, to writer: inout ByteWriter) {
    writer.write(optional: checksum) {
      $0.write($1.index.number)
      $0.write($1.hash)
    }
  }

  private static func write(
    _ request: VoteRequest, _ code: MessageTypeTag, to writer: inout ByteWriter
  ) {
    writer.write(code.rawValue)
    writer.write(request.candidacy.number)
    MembershipFormat.write(request.lastLog, to: &writer)
    writer.write(request.isTransfer)
  }

  private static func write(_ reply: VoteReply, _ code: MessageTypeTag, to writer: inout ByteWriter)
  {
    writer.write(code.rawValue)
    writer.write(reply.candidacy.number)
    writer.write(UInt8(reply.granted ? 1 : 0) | (reply.hasKnownLeader ? 2 : 0))
    writer.write(reply.leaderSilence.nanoseconds)
  }

  private static func write(_ append: Append, to writer: inout ByteWriter) {
    writer.write(MessageTypeTag.append.rawValue)
    MembershipFormat.write(append.previous, to: &writer)
    writer.write(append.commit.number)
    writer.write(UInt32(append.entries.count))
    for entry in append.entries { EntryFormat.write(entry, to: &writer) }
  }

  private static func write(_ reply: AppendReply, to writer: inout ByteWriter) {
    switch reply {
    case .accepted(let durable):
      writer.write(MessageTypeTag.appendAccepted.rawValue)
      MembershipFormat.write(durable, to: &writer)
    case .rejected(let previous, let hint):
      writer.write(MessageTypeTag.appendRejected.rawValue)
      MembershipFormat.write(previous, to: &writer)
      MembershipFormat.write(hint, to: &writer)
    }
  }

  private static func write(_ reply: HeartbeatReply, to writer: inout ByteWriter) {
    writer.write(MessageTypeTag.heartbeatReply.rawValue)
    writer.write(reply.round)
    write(reply.mark, to: &writer)
    writer.write(reply.applied.number)
    writer.write(reply.needsState)
    // `stickiness` is how long the follower promises not to vote. Write it only if it is nonzero,
    // so that older builds can still decode the reply when lease reads are disabled.
    let hasVotePromise = reply.stickiness > .zero
    writer.write(
      (reply.isFit ? HeartbeatFlags.isFit : 0) | (reply.isFallback ? HeartbeatFlags.isFallback : 0)
        | (hasVotePromise ? HeartbeatFlags.hasVotePromise : 0))
    if hasVotePromise { writer.write(reply.stickiness.nanoseconds) }
  }

  /// The flag bits of a heartbeat reply.
  enum HeartbeatFlags {
    static let isFit: UInt8 = 1
    static let hasVotePromise: UInt8 = 2
    static let isFallback: UInt8 = 4
    static let all = isFit | hasVotePromise | isFallback
  }

  private static func write(_ chunk: SnapshotChunk, to writer: inout ByteWriter) {
    writer.write(MessageTypeTag.snapshotChunk.rawValue)
    MembershipFormat.write(chunk.snapshot, to: &writer)
    writer.write(chunk.offset)
    writer.write(chunk.size)
    writer.write(raw: chunk.bytes)
  }
}
