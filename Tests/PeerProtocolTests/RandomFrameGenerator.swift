import BinaryCodec
import ClientProtocol
import Determinism
import EntryFormat
import NetworkTypes
import PeerProtocol
import RaftTypes
import TestTraits

/// Generates random peer frames from a seed.
struct RandomFrameGenerator {
  var random: SeededRandom

  init(seed: UInt64) { random = SeededRandom(seed: seed) }

  mutating func bytes(upTo bound: UInt64) -> Bytes {
    let count = random.below(bound + 1)
    return (0..<count).map { _ in UInt8(truncatingIfNeeded: random.next()) }[...]
  }

  /// A number of random magnitude, below 2^62.
  mutating func number() -> UInt64 { random.next() >> (2 + random.below(62)) }

  mutating func position() -> LogPosition {
    LogPosition(term: Term(number()), index: LogIndex(number()))
  }

  mutating func membership() -> Membership {
    let ids = SortedMap((0...random.below(6)).map { _ in (NodeID(random.next()), true) }).keys
    let members = ids.map {
      Member(
        id: $0, incarnation: DiskIncarnation(random.next()), peerAddress: "peer-\($0):7391",
        clientAddress: "[::1]:\(random.below(65536))", prospect: plannedRole())
    }
    let outgoing = random.chance(1, in: 3) ? [ids[0]] : nil
    return Membership(
      members: SortedMap(members.map { ($0.id, $0) }), voters: [ids[ids.count - 1]],
      outgoing: outgoing)
  }

  mutating func plannedRole() -> PlannedMemberRole {
    switch random.below(5) {
    case 0: .trial(replacing: nil)
    case 1: .trial(replacing: NodeID(random.next()))
    case 2: .promotion
    case 3: .leaving
    default: .none
    }
  }

  mutating func payload() -> Payload {
    switch random.below(6) {
    case 0:
      .genesis(ClusterID(random.next(), epoch: random.next()), membership())
    case 1: .termStart(claim: bytes(upTo: 20))
    case 2: .membership(membership())
    case 3: .snapshotMark
    case 4: .address(bytes(upTo: 20))
    default: .command(bytes(upTo: 300))
    }
  }

  mutating func append() -> Append {
    let previous = LogPosition(term: Term(random.below(9)), index: LogIndex(number() >> 1))
    var last = previous
    var entries: [Entry] = []
    for _ in 0..<random.below(5) {
      last = LogPosition(
        term: Term(last.term.number + random.below(2)), index: last.index.next)
      entries.append(
        Entry(position: last, logTime: LogTime(milliseconds: number()), payload: payload()))
    }
    return Append(previous: previous, entries: entries, commit: LogIndex(number()))
  }

  private mutating func heartbeatReply() -> HeartbeatReply {
    var reply = HeartbeatReply(
      round: number(), mark: checksum(), applied: LogIndex(number()),
      needsState: random.chance(1, in: 2), isFit: random.chance(1, in: 2),
      stickiness: random.chance(1, in: 2) ? .zero : .nanoseconds(1 + number() / 2))
    reply.isFallback = !reply.isFit && random.chance(1, in: 2)
    return reply
  }

  mutating func chunk() -> SnapshotChunk {
    let offset = number() >> 1
    let bytes = bytes(upTo: 200)
    let descriptor = SnapshotDescriptor(
      position: position(), logTime: LogTime(milliseconds: number()), membership: membership(),
      cluster: ClusterID(random.next(), epoch: random.next()), stateHash: random.next())
    return SnapshotChunk(
      snapshot: descriptor, offset: offset,
      size: offset + UInt64(bytes.count) + random.below(1000), bytes: bytes)
  }

  mutating func voteRequest() -> VoteRequest {
    VoteRequest(
      candidacy: Term(number()), lastLog: position(), isTransfer: random.chance(1, in: 2))
  }

  mutating func voteReply() -> VoteReply {
    VoteReply(
      candidacy: Term(number()), granted: random.chance(1, in: 2),
      leaderSilence: TimeSpan(nanoseconds: number()))
  }

  mutating func checksum() -> StateChecksum? {
    random.chance(1, in: 2) ? StateChecksum(index: LogIndex(number()), hash: random.next()) : nil
  }

  /// Positions whose indexes ascend, with gaps.
  mutating func ascendingPositions() -> [LogPosition] {
    var index = LogIndex(random.below(1000))
    return (0..<random.below(6)).map { _ in
      index = index + Int(1 + random.below(50))
      return LogPosition(term: Term(number()), index: index)
    }
  }

  private mutating func command() -> Payload { .command(bytes(upTo: 300)) }

  /// The number of message kinds that `message(_:)` generates.
  static let messageKinds: UInt64 = 16

  mutating func message(_ kind: UInt64) -> Message {
    switch kind {
    case 0: .preVoteRequest(voteRequest())
    case 1: .preVoteReply(voteReply())
    case 2: .voteRequest(voteRequest())
    case 3: .voteReply(voteReply())
    case 4: .append(append())
    case 5: .appendReply(.accepted(durable: position()))
    case 6: .appendReply(.rejected(previous: position(), hint: position()))
    case 7:
      .heartbeat(Heartbeat(round: number(), commit: LogIndex(number()), agreed: checksum()))
    case 8: .heartbeatReply(heartbeatReply())
    case 9: .snapshotChunk(chunk())
    case 10: .snapshotReply(SnapshotReply(position: position(), received: number()))
    case 11: .timeoutNow(TimeoutNow(lastLog: position()))
    case 12: .readIndexRequest(ReadIndexRequest(ticket: random.next()))
    case 13: .repairRequest(RepairRequest(wanted: ascendingPositions()))
    case 14:
      .repairReply(
        RepairReply(
          entries: ascendingPositions().map {
            Entry(position: $0, logTime: LogTime(milliseconds: number()), payload: command())
          }, absent: ascendingPositions()))
    default:
      .readIndexReply(
        ReadIndexReply(
          ticket: random.next(), index: random.chance(1, in: 2) ? LogIndex(number()) : nil))
    }
  }

  mutating func envelope(_ kind: UInt64) -> PeerFrame {
    .raft(
      Envelope(
        from: NodeID(random.next()), to: NodeID(random.next()), term: Term(number()),
        message: message(kind)))
  }

  mutating func call() -> PeerRPCMessage {
    PeerRPCMessage(id: random.next(), bytes: bytes(upTo: 400))
  }

  private mutating func address(_ family: IPAddress.Family) -> IPAddress {
    let bytes = (0..<family.byteCount).map { _ in UInt8(truncatingIfNeeded: random.next()) }
    return IPAddress(bytes: bytes) ?? .unspecified(family)
  }

  /// Random connections to one IPv4 and one IPv6 endpoint.
  mutating func flows() -> [Flow] {
    let endpoints = [IPAddress.Family.v4, .v6].map { (address($0), UInt16(random.below(65_536))) }
    return (0..<random.below(20)).map { _ in
      let (local, port) = endpoints[Int(random.below(2))]
      return Flow(
        local: local, localPort: port, remote: address(local.family),
        remotePort: UInt16(random.below(65_536)))
    }
  }

  mutating func update() -> VIPConnectionUpdate {
    let isWhole = random.chance(1, in: 2)
    return VIPConnectionUpdate(
      term: Term(number()), sequence: number(), isFullUpdate: isWhole, opened: flows(),
      closed: isWhole ? [] : flows())
  }

  private mutating func balancerUpdate() -> BalancerUpdate {
    let address = IPAddress.unspecified(random.chance(1, in: 2) ? .v4 : .v6)
    var status = BalancerStatus(ListenerPort(53, isUDP: true))
    status.warnings = ["\(number())"]
    status.backends = BalancerStatus.Verdict.allCases.map {
      var backend = BalancerStatus.Backend(
        .init(address, port: 53), weight: UInt16(random.below(1001)), $0)
      (backend.remark, backend.isRegistered) = ("\(number())", random.chance(1, in: 2))
      if $0 == .up { backend.traffic = BackendTraffic() }
      backend.traffic?.bytesToBackend = number()
      return backend
    }
    return BalancerUpdate(
      address, assignment: number(),
      random.chance(1, in: 2) ? .status([status]) : .flows(Array(bytes(upTo: 400))))
  }

  /// One frame of every kind that exists, with random content.
  mutating func everyKind() -> [PeerFrame] {
    (0..<Self.messageKinds).map { envelope($0) }
      + [
        .forward(call()), .forwardReply(call()), .statusRequest(call()), .statusReply(call()),
        .chunkRequest(SnapshotChunkRequest(position: position(), offset: number())),
        .chunkReply(
          SnapshotRepairChunk(position: position(), offset: number(), bytes: bytes(upTo: 400))),
        .addressReleased(Term(number())), .flows(update()), .balancer(balancerUpdate()),
        .probe(.reply(sentAt: Instant(nanoseconds: number()))), .probe(.report(report())),
        .path(pathReport()),
      ]
  }

  private mutating func pathReport() -> PathReport {
    var report = PathReport(
      PathReport.vip, reachesNetwork: random.chance(1, in: 2), hasGateway: random.chance(1, in: 2))
    report.assignment = number()
    report.failures = PathReport.Failure.Kind.allCases.map {
      .init("\(number())", $0, hasWorked: random.chance(1, in: 2))
    }
    return report
  }

  private mutating func report() -> PeerProbe.Report {
    var report = PeerProbe.Report()
    report.syncTime = .microseconds(random.below(1 << 32))
    report.slowdown = .microseconds(random.below(1 << 32))
    report.relayedSlowdown = .microseconds(random.below(1 << 32))
    report.commit = LogIndex(random.below(1 << 60))
    report.isAvoided = random.chance(1, in: 2)
    if report.isAvoided { report.link = LinkProblem(.loss, random.below(100)) }
    return report
  }

  mutating func frame() -> PeerFrame {
    let all = everyKind()
    return all[Int(random.below(UInt64(all.count)))]
  }
}

/// The concatenated encodings of `frames`.
func encoded(_ frames: [PeerFrame]) -> [UInt8] {
  var writer = ByteWriter()
  for frame in frames { frame.write(to: &writer) }
  if frames.count == 1 { FuzzSeeds.record(writer.bytes, for: "peer") }
  return writer.bytes
}

/// Drains all complete frames from `decoder`.
func frames(from decoder: inout FrameDecoder) throws(PeerError) -> [PeerFrame] {
  var found: [PeerFrame] = []
  while let raw = try decoder.next() { found.append(try PeerFrame(raw)) }
  return found
}

/// Every frame in `bytes`, fed at once.
func decoded(_ bytes: Bytes, limit: Int = Limits.frameBody) throws(PeerError) -> [PeerFrame] {
  var decoder = FrameDecoder(limit: limit)
  decoder.feed(bytes)
  return try frames(from: &decoder)
}
