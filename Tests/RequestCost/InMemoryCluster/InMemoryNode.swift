import BinaryCodec
import ClientProtocol
import ClientServices
import Determinism
import EtcdAPI
import HTTPAPI
import KeyValueStore
import LoopEnvironment
import NIOCore
import NIOEmbedded
import RaftCore
import RaftTypes
import Replica
import WriteAheadLog

/// A node wired like `kvnode`, but without threads or sockets. The API servers, replica, log and
/// frame codec are the production code; only the replica loop and peer connections are replaced.
final class InMemoryNode {
  let id: NodeID
  let cluster: ClusterID
  let server: HTTPServer
  let etcd: EtcdServer
  private(set) var replica: Replica
  private let gateway: InMemoryRequestPort
  private let storage: InMemoryStorage
  private var inputs: [ReplicaInput] = []
  private var links: [InMemoryPeerConnection] = []

  init(
    _ member: Member, of cluster: ClusterID, genesis: Entry, on loop: EmbeddedEventLoop,
    at now: Instant
  ) throws {
    (id, self.cluster) = (member.id, cluster)
    let files = InMemoryFileSystem()
    // Large enough never to fill, so that segment rollover does not distort the per-request cost.
    let options = LogOptions(segmentSize: 256 << 20, reserveSize: 0)
    try WriteAheadLog.format(
      files,
      DiskIdentity(cluster: cluster, node: member.id, incarnation: member.incarnation),
      genesis: genesis, level: .newest, options)
    guard
      case .opened(let log, let recovery) = try WriteAheadLog.open(
        files, options, renewal: member.incarnation)
    else { preconditionFailure("InMemoryNode: a formatted directory is empty") }
    replica = Replica(
      settings: ReplicaSettings(
        id: member.id, incarnation: member.incarnation, cluster: cluster, consensus: .lan,
        pid: 1, clientAddress: member.clientAddress, peerAddress: member.peerAddress,
        virtualAddress: nil),
      recovered: RecoveredRaftState(recovery), store: Store(), seed: member.id.number, at: now)
    storage = InMemoryStorage(log)
    gateway = InMemoryRequestPort(member.id)
    let services = ClientRequestDispatcher(
      port: gateway.port, environment: EventLoopTimeAndRandomSource(loop))
    server = HTTPServer(on: loop, port: gateway, services: services)
    etcd = EtcdServer(on: loop, port: gateway, services: services)
    gateway.node = self
    gateway.port.send = { [weak self] in self?.offer($0) }
  }

  func connect(to peers: [InMemoryNode]) {
    links = peers.map { InMemoryPeerConnection(from: self, to: $0) }
  }

  var isLeader: Bool { replica.state.core.isLeader }

  /// When the replica must run next even without input.
  private(set) var nextDeadline = Instant(nanoseconds: 0)

  func offer(_ input: ReplicaInput) { inputs.append(input) }

  /// Runs one iteration of the replica loop. Returns false if there was no input.
  func runIteration(at now: Instant) -> Bool {
    if nextDeadline <= now { inputs.append(.timePassed) }
    guard !inputs.isEmpty else { return false }
    let arrived = inputs
    inputs = []
    inputs.reserveCapacity(arrived.count)
    let wallClock = LogTime(milliseconds: now.nanoseconds / 1_000_000)
    let effects = replica.step(arrived, at: now, wallClock: wallClock)
    if !effects.storage.isEmpty { storage.submit(effects.storage) }
    if effects.probesDisk { inputs.append(.diskProbed(.synced(in: .zero))) }
    for outbound in effects.frames {
      for link in links where link.peer.id == outbound.to { link.send(outbound.frame) }
    }
    replica.publish(to: gateway.port)
    for response in effects.responses { gateway.port.receive(response) }
    for notification in effects.notifications { gateway.port.receive(notification) }
    precondition(effects.error == nil && effects.snapshots.isEmpty, "InMemoryNode: \(effects)")
    // Take the deadline from the effects, like the production loop. Querying it would copy the
    // replica.
    nextDeadline = effects.nextDeadline
    return true
  }

  /// Delivers all queued frames to the peers. Returns false if there were none.
  func flush() throws -> Bool {
    var isBusy = false
    for link in links where try link.drain() { isBusy = true }
    return isBusy
  }

  /// Performs the pending storage jobs. Returns false if there were none.
  func runStorageJobs() throws -> Bool {
    guard !storage.isIdle else { return false }
    for response in try storage.perform() { offer(response) }
    return true
  }
}
