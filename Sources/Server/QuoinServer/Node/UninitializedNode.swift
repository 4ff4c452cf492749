import ClusterBootstrap
import FoundationEssentials
import Glibc
import HTTPAPI
import Logging
import NIOConcurrencyHelpers
import NIOCore
import NIOPosix
import PeerProtocol
import PeerSockets
import RaftTypes
import Replica

/// A node with an empty data directory that is waiting to be added to a cluster. It rejects client
/// requests with an error that contains setup instructions, and reports its disk incarnation to
/// members that connect. It takes part in creating a new cluster only if it is listed in
/// `cluster.founders` (pitfall 69).
final class UninitializedNode: RunningNode {
  private let configuration: NodeConfiguration
  private let loop: any EventLoop
  private let ended: EventLoopPromise<NodeExitReason>
  private let log: Logger
  private let disk: DiskIncarnation
  private let workers: IOWorkerPool
  private let port: UninitializedNodeResponder
  private let hub: PeerConnectionManager
  private var isAdmitted = false
  private var founder: ClusterBootstrapper?
  private var polling: Task<Void, Never>?
  private var directoryWatch: Task<Void, Never>?

  /// - Parameter awaitsPermit: Whether this initial member still lacks the permit file with which
  ///   `kvctl setup` allows it to bootstrap a cluster.
  init(
    _ configuration: NodeConfiguration, as disk: DiskIncarnation, awaitsPermit: Bool,
    on loops: NodeEventLoops, ended: EventLoopPromise<NodeExitReason>, security: NodeTLSManager,
    log: Logger
  ) throws {
    self.configuration = configuration
    loop = loops.replica
    self.ended = ended
    self.log = log
    self.disk = disk
    port = UninitializedNodeResponder(configuration, disk)
    workers = try IOWorkerPool(
      configuration, port: port, source: port, member: nil, on: loops, log: log)
    hub = PeerConnectionManager(
      on: loop,
      as: Handshake.Identity(cluster: nil, node: configuration.id, incarnation: disk),
      seed: disk.number, logger: log)
    hub.delegate = self
    security.secure(hub, workers)
    directoryWatch = Task {
      await UninitializedNode.watch(configuration.data, awaitsPermit: awaitsPermit, ended)
    }
  }

  /// Polls the data directory. Ends the process if a volume is mounted over it, because the lock
  /// and certificates in use are then hidden. Rebuilds the node once `kvctl setup` has written the
  /// permit to bootstrap a cluster.
  private static func watch(
    _ data: String, awaitsPermit: Bool, _ ended: EventLoopPromise<NodeExitReason>
  ) async {
    var first: (id: [UInt64]?, hasData: Bool, hasPermit: Bool)?
    repeat {
      let found = try? await NIOThreadPool.singleton.runIfActive {
        (
          id: DataDirectory.fileID(data), hasData: access(data + "/identity", F_OK) == 0,
          hasPermit: access(MembershipRecord.permit(in: data), F_OK) == 0
        )
      }
      guard let found, !Task.isCancelled else { return }
      first = first ?? found
      if found.hasData || found.id != first?.id {
        let reason = "\(data) was mounted, replaced or removed; start the node again to use it"
        return ended.fail(StartError.failed(reason))
      }
      if awaitsPermit, found.hasPermit { return ended.succeed(.reload) }
    } while (try? await Task.sleep(for: .milliseconds(500))) != nil
  }

  /// Takes part in bootstrapping a new cluster as an initial member. The node is rebuilt after each
  /// bootstrap step, so that no open connection can keep reporting the previous bootstrap state.
  func participate(as founder: ClusterBootstrapper, in bootstrap: NodeBootstrapper) {
    self.founder = founder
    port.foundingState = Data(founder.state.encoded).base64EncodedString()
    let caller = NIOLockedValueBox<NodeID?>(nil)
    hub.onMemberHello = { node, cluster in
      if founder.proposal(of: cluster) == nil { caller.withLockedValue { $0 = node } }
    }
    polling = Task { [ended] in
      do {
        ended.succeed(
          try await bootstrap.nextStep(of: founder) { caller.withLockedValue { $0.take() } })
      } catch {
        if !Task.isCancelled { ended.fail(error) }
      }
    }
  }

  func listen() -> EventLoopFuture<Void> {
    workers.start().assumeIsolated().flatMap { [self] in
      NodeListeners.start(hub, workers.listeners, configuration, on: loop, log: log)
    }.map {
      let isInstalled = self.configuration.foundingObstacle != nil
      guard self.configuration.replicas == nil || isInstalled && self.founder == nil else { return }
      self.log.warning("\(self.configuration.data) is empty. \(self.port.remedy)")
    }.nonisolated()
  }

  func stop() { ended.succeed(.stopped) }

  func close() -> EventLoopFuture<Void> {
    polling?.cancel()
    directoryWatch?.cancel()
    // Allow only 100 ms for client requests to finish, so that the node restarts quickly. An
    // uninitialized node has no long-running requests.
    return workers.listeners.drain(within: .milliseconds(100)).assumeIsolated()
      .flatMap { self.workers.stop() }.flatMap { self.hub.close() }.nonisolated()
  }
}

extension UninitializedNode: PeerConnectionDelegate {
  func peerHub(_ hub: PeerConnectionManager, admittedTo cluster: ClusterID) {
    guard !isAdmitted else { return }
    isAdmitted = true
    log.notice("joined cluster \(cluster) with disk ID \(disk)")
    if let founder, let proposal = founder.proposal(of: cluster) {
      // This node accepted the bootstrap proposal for this cluster, so it writes the initial log
      // entries itself instead of waiting for replication. Otherwise those entries might exist on
      // only one disk.
      return ended.succeed(.found(founder, proposal))
    }
    ended.succeed(.admitted(cluster, disk))
  }
  // An uninitialized node ignores the remaining events: it dials no peers, and is replaced by a
  // `Node` as soon as a member connects and admits it.
  func peerHub(_ hub: PeerConnectionManager, received frame: PeerFrame, from peer: NodeID) {}
  func peerHubFinishedReading(_ hub: PeerConnectionManager) {}
  func peerHubChangedGuardedSockets(_ hub: PeerConnectionManager) {}
  func peerHub(_ hub: PeerConnectionManager, connectedTo peer: NodeID) {}
  func peerHub(_ hub: PeerConnectionManager, disconnectedFrom peer: NodeID, _ loss: PeerDisconnect)
  {}
  func peerHub(_ hub: PeerConnectionManager, cannotReach peer: NodeID, _ failure: PeerLinkError) {}
  func peerHub(
    _ hub: PeerConnectionManager, identified peer: NodeID, on disk: DiskIncarnation,
    supporting level: FeatureLevel
  ) {}
  func peerHub(_ hub: PeerConnectionManager, foundDuplicateOf node: NodeID, at address: String) {}
  func peerHub(_ hub: PeerConnectionManager, foundOtherEpoch observation: RecoveryEpochMismatch) {}
}
