internal import ClientProtocol
internal import Determinism
internal import Faults
internal import NetworkTypes
internal import PeerProtocol
internal import RaftTypes
internal import Replica
internal import VirtualIP
internal import WriteAheadLog

/// What can happen in a world; each stands in the agenda with its time.
enum Event {
  case arrival(Packet)
  /// A node learns that a connection ended.
  case linkLost(to: Int, life: Int, peer: NodeID, LinkLoss)
  /// A stream that lost a call breaks.
  case linkBreaks(from: Int, to: Int, generation: UInt64)
  /// A node dials again.
  case dial(from: Int, to: Int, generation: UInt64)
  case unclog(from: Int, to: Int)
  case timer(Int, life: Int)
  case storageDone(Int, life: Int)
  case spareMade(Int, life: Int, SpareOrder)
  case snapshotDone(Int, life: Int, SnapshotUnit.Lane)
  /// A long read that a node carries out beside its loop has its answer.
  case scanDone(Int, life: Int, ReplicaInput)
  case start(Int)
  case freeze(Int, TimeSpan)
  case resume(Int)
  case spaceReturns(Int)
  /// A process has room again.
  case memoryReturns(Int, life: Int)
  /// A disk keeps again what it says it keeps.
  case honesty(Int)
  case fault
  /// An operator does the next step of an upgrade.
  case upgrade
  /// A guard has done what it was asked to.
  case addressOpens(Int, life: Int, Term, until: Instant)
  /// A guard tells a peer that its dead node holds the address no more.
  case lastWill(from: Int, to: Int, life: Int, Term)
  /// A guard does what it was asked about a service address, as long as it is the same guard.
  case serviceDeed(Int, guard: Int, ServiceDeed)
  /// A node hears from its host about one.
  case serviceHappens(Int, life: Int, IPAddress, ServiceEvent)
  /// A guard tells a peer that its dead node has let go of one.
  case holdReleased(from: Int, to: Int, life: Int, UInt64)
  /// A claim hook has run for that hold.
  case hookEnds(Int, life: Int, UInt64)
  case hookWakes(Int, life: Int)
  /// Somebody changes the table of service addresses, or a service fails.
  case `operator`

  case clientWakes(Int)
  /// A call arrives at a node.
  case request(client: Int, attempt: UInt64, to: Int, ClientCall)
  /// An answer arrives at a client; nil: the connection was refused, nothing happened.
  case reply(client: Int, attempt: UInt64, from: Int, ClientReply?)
  /// The client waits no longer, or its connection broke.
  case silence(client: Int, attempt: UInt64)
  /// A client asks this node for what its own state holds.
  case staleRead(Int)
  /// A client that watches leaves the node that it follows, and goes on at another.
  case watcherMoves(Int, connection: UInt64)
  /// It has taken what it heard, and wants more.
  case watcherAsks(Int, tag: UInt64)
  case watcherHears(tag: UInt64, from: Int, News)
  /// A node notices that a client has closed its connection.
  case hangUp(Int, connection: UInt64)
  case serviceTimer(Int, life: Int, UInt64)
  /// An application is done with that attempt, or gives up on it.
  case applicationWakes(Int, attempt: UInt64)
  case applicationRequest(Int, attempt: UInt64, to: Int, Application.Request)

  /// For the transcript's hash.
  var code: UInt64 {
    switch self {
    case .arrival: 1
    case .linkLost: 2
    case .linkBreaks: 3
    case .dial: 4
    case .unclog: 5
    case .timer: 6
    case .storageDone: 7
    case .spareMade: 8
    case .snapshotDone: 9
    case .start: 10
    case .resume: 11
    case .spaceReturns: 12
    case .fault: 13
    case .clientWakes: 14
    case .request: 15
    case .reply: 16
    case .silence: 17
    case .honesty: 18
    case .addressOpens: 19
    case .lastWill: 20
    case .freeze: 21
    case .scanDone: 22
    case .upgrade: 23
    case .memoryReturns: 27
    case .watcherMoves: 24
    case .watcherAsks: 25
    case .watcherHears: 26
    case .serviceDeed: 28
    case .serviceHappens: 29
    case .holdReleased: 30
    case .operator: 31
    case .hangUp: 32
    case .serviceTimer: 33
    case .applicationWakes: 34
    case .applicationRequest: 35
    case .hookEnds: 36
    case .hookWakes: 37
    case .staleRead: 38
    }
  }

  /// The place whose process has to be awake for this.
  var process: Int? {
    switch self {
    case .arrival(let packet): packet.to
    case .linkLost(let place, _, _, _), .timer(let place, _), .storageDone(let place, _),
      .spareMade(let place, _, _), .snapshotDone(let place, _, _), .scanDone(let place, _, _),
      .memoryReturns(let place, _), .request(_, _, let place, _), .watcherAsks(let place, _),
      .lastWill(_, let place, _, _), .serviceHappens(let place, _, _, _),
      .holdReleased(_, let place, _, _), .hangUp(let place, _), .serviceTimer(let place, _, _),
      .applicationRequest(_, _, let place, _), .hookEnds(let place, _, _), .hookWakes(let place, _),
      .staleRead(let place):
      place
    case .linkBreaks, .dial, .unclog, .start, .freeze, .resume, .spaceReturns, .honesty, .fault,
      .upgrade, .watcherMoves, .watcherHears, .clientWakes, .reply, .silence, .addressOpens,
      .serviceDeed, .operator, .applicationWakes:
      nil
    }
  }
}
