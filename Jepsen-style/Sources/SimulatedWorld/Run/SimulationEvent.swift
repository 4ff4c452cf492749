internal import ClientProtocol
internal import Determinism
internal import Faults
internal import PeerProtocol
internal import RaftTypes
internal import Replica
internal import WriteAheadLog

/// A scheduled event in a cluster simulation.
enum SimulationEvent {
  case arrival(Packet)
  /// A node is notified that its connection to a peer has closed.
  case linkLost(to: Int, runID: Int, peer: NodeID, PeerDisconnect)
  /// A peer connection breaks because a forwarded call was lost on it.
  case linkBreaks(from: Int, to: Int, generation: UInt64)
  /// A node tries to reconnect to a peer.
  case dial(from: Int, to: Int, generation: UInt64)
  case stallEnds(from: Int, to: Int)
  case timer(Int, runID: Int)
  case storageDone(Int, runID: Int)
  case diskProbeDone(Int, runID: Int, began: Instant)
  case spareSegmentDone(Int, runID: Int, SpareSegmentJob)
  case snapshotDone(Int, runID: Int, SimulatedSnapshotWorker.JobQueue)
  /// A long read that ran off the event loop has finished.
  case scanDone(Int, runID: Int, ReplicaInput)
  case start(Int)
  case freeze(Int, TimeSpan)
  case resume(Int)
  case diskSpaceRestored(Int)
  /// The process is no longer at its memory limit.
  case memoryRestored(Int, runID: Int)
  /// The disk stops ignoring syncs.
  case syncsRestored(Int)
  case fault
  /// An operator does the next step of an upgrade.
  case upgrade
  /// Work of a `SimulatedHost`, its nemesis or its observers.
  case host(() -> Void)
  /// A node's host has finished starting, or releasing the VIP.
  case hostUnblocks(Int, runID: Int)
  /// A node's vipguard notifies a peer that an address has been released.
  case releaseNotice(from: Int, to: Int, runID: Int, PeerFrame)
  /// An operator changes the service address table, or a health check changes state.
  case `operator`

  case clientWakes(Int)
  /// A client's request arrives at a node.
  case request(client: Int, attempt: UInt64, to: Int, ClientCall)
  /// A response reaches a client. Nil means that the connection was refused and the request had no
  /// effect.
  case reply(client: Int, attempt: UInt64, from: Int, ClientReply?)
  /// The client's request timed out, or its connection broke.
  case clientTimeout(client: Int, attempt: UInt64)
  /// A client sends a stale read to this node.
  case staleRead(Int)
  /// A watcher disconnects and resumes on a random node.
  case watcherReconnects(Int, connection: UInt64)
  /// A watcher has processed a response and requests the next.
  case watcherPulls(Int, tag: UInt64)
  case watcherReceives(tag: UInt64, from: Int, WatchUpdate)
  /// A node notices that a client has closed its connection.
  case hangUp(Int, connection: UInt64)
  case serviceTimer(Int, runID: Int, UInt64)
  /// A simulated application starts its next request, after the given attempt has finished or timed
  /// out.
  case applicationWakes(Int, attempt: UInt64)
  case applicationRequest(Int, attempt: UInt64, to: Int, SimulatedLockAndSessionClient.Request)

  /// Identifies the kind of event in the transcript hash.
  var code: UInt64 {
    switch self {
    case .arrival: 1
    case .linkLost: 2
    case .linkBreaks: 3
    case .dial: 4
    case .stallEnds: 5
    case .timer: 6
    case .storageDone: 7
    case .spareSegmentDone: 8
    case .snapshotDone: 9
    case .start: 10
    case .resume: 11
    case .diskSpaceRestored: 12
    case .fault: 13
    case .clientWakes: 14
    case .request: 15
    case .reply: 16
    case .clientTimeout: 17
    case .syncsRestored: 18
    case .host: 19
    case .releaseNotice: 20
    case .freeze: 21
    case .scanDone: 22
    case .upgrade: 23
    case .memoryRestored: 27
    case .watcherReconnects: 24
    case .watcherPulls: 25
    case .watcherReceives: 26
    case .hostUnblocks: 28
    case .operator: 31
    case .hangUp: 32
    case .serviceTimer: 33
    case .applicationWakes: 34
    case .applicationRequest: 35
    case .staleRead: 38
    case .diskProbeDone: 39
    }
  }

  /// The index of the node whose disk has finished an operation.
  var disk: Int? {
    if case .storageDone(let nodeIndex, _) = self { return nodeIndex }
    if case .diskProbeDone(let nodeIndex, _, _) = self { return nodeIndex }
    if case .spareSegmentDone(let nodeIndex, _, _) = self { return nodeIndex }
    if case .snapshotDone(let nodeIndex, _, _) = self { return nodeIndex }
    return nil
  }

  /// The index of the node whose process handles the event. The event is deferred while that
  /// process is suspended.
  var process: Int? {
    switch self {
    case .arrival(let packet): packet.to
    case .linkLost(let nodeIndex, _, _, _), .timer(let nodeIndex, _),
      .storageDone(let nodeIndex, _), .diskProbeDone(let nodeIndex, _, _),
      .spareSegmentDone(let nodeIndex, _, _), .snapshotDone(let nodeIndex, _, _),
      .scanDone(let nodeIndex, _, _),
      .memoryRestored(let nodeIndex, _), .request(_, _, let nodeIndex, _),
      .watcherPulls(let nodeIndex, _),
      .releaseNotice(_, let nodeIndex, _, _), .hostUnblocks(let nodeIndex, _),
      .hangUp(let nodeIndex, _),
      .serviceTimer(let nodeIndex, _, _),
      .applicationRequest(_, _, let nodeIndex, _), .staleRead(let nodeIndex):
      nodeIndex
    case .linkBreaks, .dial, .stallEnds, .start, .freeze, .resume, .diskSpaceRestored,
      .syncsRestored, .fault,
      .upgrade, .watcherReconnects, .watcherReceives, .clientWakes, .reply, .clientTimeout,
      .host, .operator, .applicationWakes:
      nil
    }
  }
}
