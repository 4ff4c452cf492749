import Foundation
import Glibc
import HTTPAPI
import Logging
import NIOCore
import PeerProtocol
import PeerSockets
import RaftTypes
import Replica

/// A node on an empty disk. It tells clients what to do, and members the name of its disk; the
/// first member that trusts this name admits it. Only a configured founder also takes part in
/// founding a cluster (pitfall 69).
final class WaitingNode: RunningNode {
  private let configuration: NodeConfiguration
  private let loop: any EventLoop
  private let ended: EventLoopPromise<NodeEnding>
  private let log: Logger
  private let disk: DiskIncarnation
  private let server: HTTPServer
  private let port: WaitingPort
  private let hub: PeerHub
  private var isTakenIn = false
  private var founder: Founder?
  private var polling: Task<Void, Never>?

  init(
    _ configuration: NodeConfiguration, as disk: DiskIncarnation, on loop: any EventLoop,
    ended: EventLoopPromise<NodeEnding>, security: NodeSecurity, log: Logger
  ) {
    self.configuration = configuration
    self.loop = loop
    self.ended = ended
    self.log = log
    self.disk = disk
    port = WaitingPort(configuration, disk)
    server = HTTPServer(on: loop, port: port, names: configuration.names)
    hub = PeerHub(
      on: loop,
      as: Handshake.Identity(cluster: nil, node: configuration.id, incarnation: disk),
      seed: disk.number, logger: log)
    hub.delegate = self
    security.secure(hub, server)
  }

  /// Every step ends this node, so that no connection or response outlives a commitment.
  func takePart(as founder: Founder, in bootstrap: Bootstrap) {
    self.founder = founder
    port.foundingState = Data(founder.state.encoded).base64EncodedString()
    polling = Task { [ended] in
      do { ended.succeed(try await bootstrap.nextStep(of: founder)) } catch {
        if !Task.isCancelled { ended.fail(error) }
      }
    }
  }

  func listen() -> EventLoopFuture<Void> {
    Listening.start(hub, server, configuration, on: loop, log: log).assumeIsolated().map {
      guard self.configuration.replicas == nil else { return }
      self.log.warning("\(self.configuration.data) is empty. \(WaitingPort.remedy)")
    }.nonisolated()
  }

  func stop() { ended.succeed(.stopped) }

  func close() -> EventLoopFuture<Void> {
    polling?.cancel()
    // Nobody waits for an answer here: what comes next should begin soon.
    return server.drain(within: .milliseconds(100)).assumeIsolated().flatMap { self.hub.close() }
      .nonisolated()
  }
}

extension WaitingNode: PeerHubDelegate {
  func peerHub(_ hub: PeerHub, takenInBy cluster: ClusterID) {
    guard !isTakenIn else { return }
    isTakenIn = true
    log.notice("joined cluster \(cluster) with disk ID \(disk)")
    if let founder, let proposal = founder.proposal(of: cluster) {
      // With the first entries, so that the cluster does not depend on one disk to have them.
      return ended.succeed(.found(founder, proposal))
    }
    ended.succeed(.takenIn(cluster, disk))
  }
  // It dials nobody, and whoever talks to it takes it in.
  func peerHub(_ hub: PeerHub, received frame: PeerFrame, from peer: NodeID) {}
  func peerHubFinishedReading(_ hub: PeerHub) {}
  func peerHubChangedGuardedSockets(_ hub: PeerHub) {}
  func peerHub(_ hub: PeerHub, connectedTo peer: NodeID) {}
  func peerHub(_ hub: PeerHub, disconnectedFrom peer: NodeID, _ loss: LinkLoss) {}
  func peerHub(_ hub: PeerHub, cannotReach peer: NodeID, _ failure: LinkFailure) {}
  func peerHub(
    _ hub: PeerHub, met peer: NodeID, on disk: DiskIncarnation, understanding level: Level
  ) {}
  func peerHub(_ hub: PeerHub, metCopyOf node: NodeID, at address: String) {}
  func peerHub(_ hub: PeerHub, metOtherEpoch sighting: EpochSighting) {}
}
