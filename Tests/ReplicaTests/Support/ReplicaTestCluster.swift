import AddressOwnership
import ClientProtocol
import Determinism
import KeyValueStore
import PeerProtocol
import RaftCore
import RaftTypes
import Replica
import Testing
import WriteAheadLog

/// Three replicas whose frames arrive immediately and in order, unless a test cuts a link.
struct ReplicaTestCluster {
  struct Node {
    /// On the heap, because unoptimized code copies the whole node to read any property.
    private var boxed: (replica: [Replica], storage: [FakeStorage])
    var replica: Replica {
      get { boxed.replica[0] }
      _modify { yield &boxed.replica[0] }
    }
    var storage: FakeStorage {
      get { boxed.storage[0] }
      _modify { yield &boxed.storage[0] }
    }
    var isUp = true
    /// Gives each process its own seed, and with it its own run ID.
    var restarts: UInt64 = 0
    var responses: [UInt64: ClientReply] = [:]
    /// Watch updates delivered to clients, by tag.
    var watchUpdates: [UInt64: [WatchUpdate]] = [:]
    var addressActions: [VIPHostAction] = []
    var snapshotJobs: [SnapshotJob] = []
    /// Service address actions that the host has yet to perform.
    var serviceActions: [ServiceAddressAction] = []
    var serviceTable: [ServiceAddress]?
    /// Requests to read log entries back from disk.
    var logReads: [LogReadRequest] = []
    var snapshotSends: [SnapshotSendRequest] = []
    var storedChunks: [SnapshotChunk] = []
    /// Pending background jobs, which tests run explicitly.
    var scans: [BackgroundKVStoreJob] = []
    var events: [ReplicaEvent] = []
    /// When the pending probe of the disk began.
    var probeStart: Instant?
    var syncedEndRecords = 0
    var drainsClients = false
    var hasStopped = false
    var shutdown: CleanShutdownRecord?
    var nextDeadline = Instant.distantFuture
    /// The fatal error that stopped the node, if any.
    var failure: ReplicaError?
    /// The node's connected peers. Frames to other nodes are dropped.
    var peers: PeerSet?

    init(replica: Replica, storage: FakeStorage) { boxed = ([replica], [storage]) }
  }

  static let cluster = ClusterID(7, epoch: 1)
  static let membership = Membership(
    voters: (1...3).map {
      Member(
        id: NodeID($0), incarnation: DiskIncarnation(1), peerAddress: "p\($0):1",
        clientAddress: "c\($0):1")
    })
  static let genesis = Entry(
    position: LogPosition(term: .zero, index: LogIndex(1)), logTime: .zero,
    payload: .genesis(cluster, membership))

  var nodes: [Node] = []
  /// Whether VIP claims are granted. If false, they stay pending.
  var grantsClaims = true
  /// Whether client connections drain at once. If false, drains stay pending.
  var completesDrains = true
  /// If set, VIP claims are rejected with this reason.
  var rejection: VIPClaimRejection?
  var now = Instant(nanoseconds: 1_000_000_000)
  /// How far the wall clock is ahead of `now`, in milliseconds.
  var wallClockOffset: UInt64 = 0
  /// Frames on these `[from, to]` links are dropped.
  var cutLinks: Set<[UInt64]> = []
  /// All frames sent, in order. Undelivered frames are also in `inFlight`.
  var sent: [(from: NodeID, OutboundFrame)] = []
  private var inFlight: [(from: NodeID, OutboundFrame)] = []
  private var nextTag: UInt64 = 0
  /// While true, snapshot jobs stay queued instead of completing immediately.
  var holdsSnapshots = false
  var failsLogReads = false

  init(level: FeatureLevel = .newest, _ change: (inout ReplicaSettings) -> Void = { _ in }) {
    for number in 1...3 as ClosedRange<UInt64> {
      let storage = FakeStorage(genesis: Self.genesis, level: level)
      let settings = Self.settings(number, change)
      nodes.append(
        Node(
          replica: Replica(
            settings: settings, recovered: storage.recovered, store: Store(), seed: number,
            at: now), storage: storage))
    }
  }

  static func settings(
    _ number: UInt64, _ change: (inout ReplicaSettings) -> Void = { _ in }
  ) -> ReplicaSettings {
    var settings = ReplicaSettings(
      id: NodeID(number), incarnation: DiskIncarnation(1), cluster: cluster, consensus: .lan,
      pid: UInt32(number), clientAddress: "c\(number):1", peerAddress: "p\(number):1",
      virtualAddress: "10.0.0.9:80")
    change(&settings)
    return settings
  }

  subscript(number: Int) -> Node {
    get { nodes[number - 1] }
    _modify { yield &nodes[number - 1] }
  }

  var leader: Int? { (1...3).first { nodes[$0 - 1].isUp && self[$0].replica.core.isLeader } }

  // MARK: Time and steps

  /// Steps one node, then runs the cluster until it is idle.
  @discardableResult
  mutating func step(_ number: Int, _ inputs: ReplicaInput...) -> ReplicaEffects {
    let effects = stepOnce(number, inputs)
    settle()
    return effects
  }

  /// Steps one node and leaves its frames in flight.
  @discardableResult
  mutating func stepOnce(_ number: Int, _ inputs: [ReplicaInput]) -> ReplicaEffects {
    guard self[number].isUp else { return ReplicaEffects() }
    let effects = self[number].replica.step(
      inputs, at: now,
      wallClock: LogTime(milliseconds: now.nanoseconds / 1_000_000 + wallClockOffset))
    self[number].addressActions += effects.address.filter {
      if case .renew = $0 { false } else { true }
    }
    self[number].storage.submit(effects.storage)
    self[number].nextDeadline = effects.nextDeadline
    self[number].events += effects.events
    self[number].serviceActions += effects.services
    if let table = effects.serviceTable { self[number].serviceTable = table.map(\.service) }
    self[number].snapshotJobs += effects.snapshots
    self[number].scans += effects.scans
    if effects.probesDisk { self[number].probeStart = now }
    if effects.recordsSyncedEnd { self[number].syncedEndRecords += 1 }
    for response in effects.responses { self[number].responses[response.tag] = response.reply }
    for update in effects.notifications {
      self[number].watchUpdates[update.tag, default: []].append(update.body)
    }
    if effects.stopped { self[number].hasStopped = true }
    if let failure = effects.error {
      self[number].failure = failure
      self[number].isUp = false
    }
    if let peers = effects.peers { self[number].peers = peers }
    for frame in effects.frames {
      sent.append((NodeID(UInt64(number)), frame))
      guard self[number].peers?.members[frame.to] != nil else { continue }
      inFlight.append((NodeID(UInt64(number)), frame))
    }
    for case .claim(let term, _) in effects.address {
      if let rejection {
        _ = stepOnce(number, [.address(.refused(term, rejection))])
      } else if grantsClaims {
        _ = stepOnce(number, [.address(.claimed(term))])
      }
    }
    if effects.drainsClients { self[number].drainsClients = true }
    if completesDrains, effects.address.contains(.drain) { stepOnce(number, [.addressDrained]) }
    if completesDrains, effects.drainsClients { stepOnce(number, [.clientsDrained]) }
    return effects
  }

  /// Delivers frames and completes disk jobs until none remain.
  mutating func settle(dropping isDropped: (PeerFrame) -> Bool = { _ in false }) {
    for _ in 0..<10_000 {
      var isQuiet = true
      let arriving = inFlight
      inFlight = []
      // Members that a test adds have no replica.
      for (from, outbound) in arriving
      where outbound.to.number <= 3 && !cutLinks.contains([from.number, outbound.to.number])
        && !isDropped(outbound.frame)
      {
        isQuiet = false
        stepOnce(Int(outbound.to.number), [.frame(outbound.frame, from: from)])
      }
      for number in 1...3 {
        let now = now
        let responses =
          self[number].isUp
          ? self[number].storage.runPendingJobs(at: now) + finishProbe(number) : []
        let written = holdsSnapshots ? [] : writeSnapshots(number)
        guard !responses.isEmpty || !written.isEmpty else { continue }
        isQuiet = false
        stepOnce(number, responses + written)
      }
      if isQuiet, inFlight.isEmpty { return }
    }
    preconditionFailure("the trio never comes to rest")
  }

  private mutating func finishProbe(_ number: Int) -> [ReplicaInput] {
    guard let start = self[number].probeStart, !self[number].storage.isStalled,
      now >= start + self[number].storage.syncTime
    else { return [] }
    self[number].probeStart = nil
    return [.diskProbed(.synced(in: now.since(start)))]
  }

  private mutating func writeSnapshots(_ number: Int) -> [ReplicaInput] {
    let jobs = self[number].snapshotJobs
    self[number].snapshotJobs = []
    return jobs.compactMap { job in
      switch job {
      case .write(let descriptor, let view):
        self[number].storage.snapshot = (descriptor, view)
        return .snapshotWritten(descriptor, bytes: 100)
      case .readLog(let request):
        self[number].logReads.append(request)
        let entries = self[number].storage.entries
        return .logRead(
          request, failsLogReads ? [] : entries.filter { request.positions.contains($0.position) })
      case .send(let send):
        self[number].snapshotSends.append(send)
        return nil
      case .store(let chunk):
        self[number].storedChunks.append(chunk)
        return nil
      case .repair, .readChunk, .invalidate: return nil
      }
    }
  }

  /// Advances time on all nodes in 5 ms steps.
  mutating func advance(_ span: TimeSpan) {
    let end = now + span
    while now < end {
      now = now + .milliseconds(5)
      for number in 1...3 { stepOnce(number, [.timePassed]) }
      settle()
    }
  }

  /// Advances time until a leader is elected, and returns its number.
  @discardableResult
  mutating func elect() -> Int {
    for _ in 0..<1000 {
      advance(.milliseconds(10))
      if let leader { return leader }
    }
    preconditionFailure("nobody was elected")
  }

  // MARK: Clients and faults

  mutating func call(_ number: Int, _ request: ClientRequest, timeout: UInt32 = 5000) -> UInt64 {
    let tag = send(number, request, timeout: timeout)
    settle()
    return tag
  }

  /// Submits a call without delivering the resulting frames.
  mutating func send(
    _ number: Int, _ request: ClientRequest, minIndex: LogIndex? = nil, timeout: UInt32 = 5000
  ) -> UInt64 {
    nextTag += 1
    let call = ClientCall(request, minIndex: minIndex, timeoutMilliseconds: timeout)
    stepOnce(number, [.call(call, tag: nextTag)])
    return nextTag
  }

  /// Cuts all links to and from a node.
  mutating func isolate(_ number: Int) {
    for other in 1...3 where other != number {
      cutLinks.insert([UInt64(number), UInt64(other)])
      cutLinks.insert([UInt64(other), UInt64(number)])
    }
  }

  mutating func heal() { cutLinks = [] }

  mutating func loseInFlight() { inFlight = [] }

  /// Removes and returns the frames in flight, for manual delivery.
  mutating func takeInFlight() -> [(from: NodeID, OutboundFrame)] {
    defer { inFlight = [] }
    return inFlight
  }

  mutating func kill(_ number: Int) {
    self[number].isUp = false
    self[number].storage.crash()
    inFlight.removeAll { $0.from.number == UInt64(number) }
  }

  /// Stops a node cleanly and keeps its shutdown record for the next `start`.
  mutating func stop(_ number: Int) {
    step(number, .stop)
    while !self[number].hasStopped { advance(.milliseconds(5)) }
    (self[number].isUp, self[number].hasStopped) = (false, false)
    self[number].shutdown = self[number].replica.cleanShutdown
  }

  mutating func start(_ number: Int, _ change: (inout ReplicaSettings) -> Void = { _ in }) {
    let storage = self[number].storage
    self[number].restarts += 1
    var recovered = storage.recovered
    if let shutdown = self[number].shutdown.take() { recovered.adopt(shutdown) }
    self[number].replica = Replica(
      settings: Self.settings(UInt64(number), change), recovered: recovered,
      store: storage.store, seed: 100 * self[number].restarts + UInt64(number), at: now)
    self[number].isUp = true
    self[number].peers = nil
    self[number].storage.isStalled = false
    step(number, .timePassed)
  }

  func reply(_ number: Int, _ tag: UInt64) -> ClientReply? { self[number].responses[tag] }

  /// A call's error, or nil if the call is pending or succeeded.
  func error(_ number: Int, _ tag: UInt64) -> ClientError? {
    if case .failed(let error)? = reply(number, tag)?.body { error } else { nil }
  }

  func isWritten(_ number: Int, _ tag: UInt64) -> Bool {
    if case .written? = reply(number, tag)?.body { true } else { false }
  }
}

extension Replica {
  var core: RaftNode { state.core }
  var store: Store { state.store }
}

extension ReplicaTestCluster: CustomTestStringConvertible {
  /// A one-line summary, because the default description would flood the test output.
  var testDescription: String {
    nodes.map { "\($0.replica.core.id) \($0.replica.core.term) \($0.replica.store.appliedIndex)" }
      .joined(separator: ", ")
  }
}
