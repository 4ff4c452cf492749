internal import BinaryCodec
internal import Determinism
internal import EntryFormat
internal import RaftTypes

extension MessageFormat {
  /// Decodes all of `body` as an envelope. Entries and chunks share its buffer.
  static func read(_ body: Bytes) throws(BinaryDecodingError) -> Envelope {
    var reader = ByteReader(body)
    let from = NodeID(try reader.readUInt64())
    let to = NodeID(try reader.readUInt64())
    let term = Term(try reader.readNumber())
    let byte = try reader.readUInt8()
    guard let code = MessageTypeTag(rawValue: byte) else {
      throw .unknown("message", value: UInt64(byte))
    }
    let message = try read(code, from: &reader)
    try reader.finish()
    return Envelope(from: from, to: to, term: term, message: message)
  }

  private static func read(
    _ code: MessageTypeTag, from reader: inout ByteReader
  ) throws(BinaryDecodingError) -> Message {
    switch code {
    case .preVoteRequest: .preVoteRequest(try readVoteRequest(from: &reader))
    case .preVoteReply: .preVoteReply(try readVoteReply(from: &reader))
    case .voteRequest: .voteRequest(try readVoteRequest(from: &reader))
    case .voteReply: .voteReply(try readVoteReply(from: &reader))
    case .append: .append(try readAppend(from: &reader))
    case .appendAccepted: .appendReply(.accepted(durable: try reader.readPosition()))
    case .appendRejected:
      .appendReply(
        .rejected(previous: try reader.readPosition(), hint: try reader.readPosition()))
    case .heartbeat:
      .heartbeat(
        Heartbeat(
          round: try reader.readNumber(), commit: LogIndex(try reader.readNumber()),
          agreed: try reader.readChecksum()))
    case .heartbeatReply: .heartbeatReply(try readHeartbeatReply(from: &reader))
    case .snapshotChunk: .snapshotChunk(try readChunk(from: &reader))
    case .snapshotReply:
      .snapshotReply(
        SnapshotReply(position: try reader.readPosition(), received: try reader.readNumber()))
    case .timeoutNow: .timeoutNow(TimeoutNow(lastLog: try reader.readPosition()))
    case .readIndexRequest:
      .readIndexRequest(ReadIndexRequest(ticket: try reader.readUInt64()))
    case .readIndexReply: .readIndexReply(try readReadIndexReply(from: &reader))
    case .repairRequest: .repairRequest(RepairRequest(wanted: try readPositions(from: &reader)))
    case .repairReply: .repairReply(try readRepairReply(from: &reader))
    }
  }

  private static func readVoteRequest(
    from reader: inout ByteReader
  ) throws(BinaryDecodingError) -> VoteRequest {
    VoteRequest(
      candidacy: Term(try reader.readNumber()), lastLog: try reader.readPosition(),
      isTransfer: try reader.readBool())
  }

  private static func readVoteReply(
    from reader: inout ByteReader
  ) throws(BinaryDecodingError) -> VoteReply {
    let (candidacy, vote) = (Term(try reader.readNumber()), try reader.readUInt8())
    guard vote <= 3 else { throw .unknown("vote", value: UInt64(vote)) }
    var reply = VoteReply(
      candidacy: candidacy, granted: vote & 1 != 0,
      leaderSilence: TimeSpan(nanoseconds: try reader.readNumber()))
    reply.hasKnownLeader = vote & 2 != 0
    return reply
  }

  private static func readAppend(from reader: inout ByteReader) throws(BinaryDecodingError)
    -> Append
  {
    let previous = try reader.readPosition()
    let commit = LogIndex(try reader.readNumber())
    // Each entry needs at least a header, so the remaining bytes bound the count and the
    // allocation.
    let count = try reader.readCount(limit: reader.remaining / EntryFormat.headerSize)
    var entries: [Entry] = []
    entries.reserveCapacity(count)
    var last = previous
    for _ in 0..<count {
      let entry = try EntryFormat.read(from: &reader)
      guard entry.index == last.index.next, entry.term >= last.term else {
        throw .inconsistent("entry \(entry.position) is out of order after \(last)")
      }
      guard entry.index.number < Limits.number, entry.term.number < Limits.number,
        entry.logTime.milliseconds < Limits.number
      else {
        throw .inconsistent(
          "the term, index or timestamp of entry \(entry.position) is out of range")
      }
      last = entry.position
      entries.append(entry)
    }
    return Append(previous: previous, entries: entries, commit: commit)
  }

  private static func readHeartbeatReply(
    from reader: inout ByteReader
  ) throws(BinaryDecodingError) -> HeartbeatReply {
    let round = try reader.readNumber()
    let checksum = try reader.readChecksum()
    let applied = LogIndex(try reader.readNumber())
    let needsState = try reader.readBool()
    let flags = try reader.readUInt8()
    guard flags <= HeartbeatFlags.all else { throw .unknown("signs", value: UInt64(flags)) }
    let hasVotePromise = flags & HeartbeatFlags.hasVotePromise != 0
    let votePromise = TimeSpan(nanoseconds: hasVotePromise ? try reader.readNumber() : 0)
    guard hasVotePromise == (votePromise > .zero) else {
      throw .inconsistent("the leader lease duration is zero")
    }
    var reply = HeartbeatReply(
      round: round, mark: checksum, applied: applied, needsState: needsState,
      isFit: flags & HeartbeatFlags.isFit != 0, stickiness: votePromise)
    reply.isFallback = flags & HeartbeatFlags.isFallback != 0
    return reply
  }

  private static func readPositions(
    from reader: inout ByteReader
  ) throws(BinaryDecodingError) -> [LogPosition] {
    let count = try reader.readCount(limit: RepairRequest.maxPositions)
    var positions: [LogPosition] = []
    for _ in 0..<count {
      let position = try reader.readPosition()
      guard position.index > positions.last?.index ?? .zero else {
        throw .inconsistent("log position \(position) is out of order")
      }
      positions.append(position)
    }
    return positions
  }

  private static func readRepairReply(
    from reader: inout ByteReader
  ) throws(BinaryDecodingError) -> RepairReply {
    let absent = try readPositions(from: &reader)
    let count = try reader.readCount(limit: RepairRequest.maxPositions)
    var entries: [Entry] = []
    for _ in 0..<count {
      let entry = try EntryFormat.read(from: &reader)
      guard entry.index > entries.last?.index ?? .zero else {
        throw .inconsistent("entry \(entry.position) is out of order")
      }
      entries.append(entry)
    }
    return RepairReply(entries: entries, absent: absent)
  }

  private static func readChunk(
    from reader: inout ByteReader
  ) throws(BinaryDecodingError) -> SnapshotChunk {
    let snapshot = try MembershipFormat.readSnapshot(from: &reader)
    let position = snapshot.position
    guard position.term.number < Limits.number, position.index.number < Limits.number else {
      throw .inconsistent("snapshot term or index is out of range: \(position)")
    }
    let offset = try reader.readNumber()
    let size = try reader.readNumber()
    let bytes = try reader.readRaw(reader.remaining)
    guard offset <= size, UInt64(bytes.count) <= size - offset else {
      throw .inconsistent(
        """
        a chunk of \(bytes.count) bytes at offset \(offset) does not fit a snapshot of \(size) \
        bytes
        """
      )
    }
    return SnapshotChunk(snapshot: snapshot, offset: offset, size: size, bytes: bytes)
  }

  private static func readReadIndexReply(
    from reader: inout ByteReader
  ) throws(BinaryDecodingError) -> ReadIndexReply {
    let requestID = try reader.readUInt64()
    let index: LogIndex? = try reader.readOptional {
      (inner: inout ByteReader) throws(BinaryDecodingError) in LogIndex(try inner.readNumber())
    }
    return ReadIndexReply(ticket: requestID, index: index)
  }
}

extension ByteReader {
  /// Reads an integer and checks that it is below `Limits.number`.
  mutating func readNumber() throws(BinaryDecodingError) -> UInt64 {
    let number = try readUInt64()
    guard number < Limits.number else { throw .unknown("number", value: number) }
    return number
  }

  fileprivate mutating func readChecksum() throws(BinaryDecodingError) -> StateChecksum? {
    try readOptional { (inner: inout ByteReader) throws(BinaryDecodingError) in
      StateChecksum(index: LogIndex(try inner.readNumber()), hash: try inner.readUInt64())
    }
  }

  fileprivate mutating func readPosition() throws(BinaryDecodingError) -> LogPosition {
    LogPosition(term: Term(try readNumber()), index: LogIndex(try readNumber()))
  }
}
