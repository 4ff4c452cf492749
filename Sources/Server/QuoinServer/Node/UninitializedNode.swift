import Foundation
import Glibc
import HTTPAPI
import Logging
import NIOCore
import PeerProtocol
import PeerSockets
import RaftTypes
import Replica

/// A node with an empty disk. It rejects client requests with setup instructions, and presents its
/// disk incarnation to members until one admits it. Only a configured founder also takes part in
/// creating a cluster (pitfall 69).
final class UninitializedNode: RunningNode {
  private let configuration: NodeConfiguration
  private let loop: any EventLoop
  private let ended: EventLoopPromise<NodeExitReason>
  private let log: Logger
  private let disk: DiskIncarnation
  private let server: HTTPServer
  private let port: UninitializedNodePort
  private let hub: PeerHub
  private var isAdmitted = false
  private var founder: ClusterBootstrapper?
  private var polling: Task<Void, Never>?

  init(
    _ configuration: NodeConfiguration, as disk: DiskIncarnation, on loop: any EventLoop,
    ended: EventLoopPromise<NodeExitReason>, security: NodeTLSManager, log: Logger
  ) {
    self.configuration = configuration
    self.loop = loop
    self.ended = ended
    self.log = log
    self.disk = disk
    port = UninitializedNodePort(configuration, disk)
    server = HTTPServer(on: loop, port: port, names: configuration.names)
    hub = PeerHub(
      on: loop,
      as: Handshake.Identity(cluster: nil, node: configuration.id, incarnation: disk),
      seed: disk.number, logger: log)
    hub.delegate = self
    security.secure(hub, server)
  }

  /// Takes part in bootstrapping a new cluster as an initial member. The node is rebuilt after each
  /// bootstrap step, so that no open connection can keep reporting the previous bootstrap state.
  func participate(as founder: ClusterBootstrapper, in bootstrap: NodeBootstrapper) {
    self.founder = founder
    port.foundingState = Data(founder.state.encoded).base64EncodedString()
    polling = Task { [ended] in
      do { ended.succeed(try await bootstrap.nextStep(of: founder)) } catch {
        if !Task.isCancelled { ended.fail(error) }
      }
    }
  }

  func listen() -> EventLoopFuture<Void> {
    NodeListeners.start(hub, server, configuration, on: loop, log: log).assumeIsolated().map {
      guard self.configuration.replicas == nil else { return }
      self.log.warning("\(self.configuration.data) is empty. \(UninitializedNodePort.remedy)")
    }.nonisolated()
  }

  func stop() { ended.succeed(.stopped) }

  func close() -> EventLoopFuture<Void> {
    polling?.cancel()
    // No long requests run here, so drain briefly and rebuild the node soon.
    return server.drain(within: .milliseconds(100)).assumeIsolated().flatMap { self.hub.close() }
      .nonisolated()
  }
}

extension UninitializedNode: PeerHubDelegate {
  func peerHub(_ hub: PeerHub, admittedTo cluster: ClusterID) {
    guard !isAdmitted else { return }
    isAdmitted = true
    log.notice("joined cluster \(cluster) with disk ID \(disk)")
    if let founder, let proposal = founder.proposal(of: cluster) {
      // This node committed to creating this cluster, so it writes the initial log entries itself.
      // Otherwise those entries might exist on only one disk.
      return ended.succeed(.found(founder, proposal))
    }
    ended.succeed(.admitted(cluster, disk))
  }
  // An uninitialized node ignores the remaining events: it dials no peers, and is replaced by a
  // `Node` as soon as a member connects and admits it.
  func peerHub(_ hub: PeerHub, received frame: PeerFrame, from peer: NodeID) {}
  func peerHubFinishedReading(_ hub: PeerHub) {}
  func peerHubChangedGuardedSockets(_ hub: PeerHub) {}
  func peerHub(_ hub: PeerHub, connectedTo peer: NodeID) {}
  func peerHub(_ hub: PeerHub, disconnectedFrom peer: NodeID, _ loss: PeerDisconnect) {}
  func peerHub(_ hub: PeerHub, cannotReach peer: NodeID, _ failure: PeerLinkError) {}
  func peerHub(
    _ hub: PeerHub, identified peer: NodeID, on disk: DiskIncarnation,
    supporting level: FeatureLevel
  ) {}
  func peerHub(_ hub: PeerHub, foundDuplicateOf node: NodeID, at address: String) {}
  func peerHub(_ hub: PeerHub, foundOtherEpoch observation: EpochMismatchReport) {}
}
