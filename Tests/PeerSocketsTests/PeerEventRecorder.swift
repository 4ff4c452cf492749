import NIOCore
import PeerProtocol
import PeerSockets
import RaftTypes

/// Records a hub's delegate callbacks and lets tests wait for conditions on them.
final class PeerEventRecorder: PeerConnectionDelegate {
  var received: [(peer: NodeID, frame: PeerFrame)] = []
  var bursts = 0
  var connected: [NodeID] = []
  var losses: [(peer: NodeID, loss: PeerDisconnect)] = []
  var failures: [(peer: NodeID, failure: PeerLinkError)] = []
  var handshakes: [(peer: NodeID, disk: DiskIncarnation)] = []
  var clusters: [ClusterID] = []
  var duplicates: [NodeID] = []
  var epochMismatches: [RecoveryEpochMismatch] = []
  /// Called on the event loop for each received frame, so that a test can reply.
  var respond: ((PeerConnectionManager, PeerFrame, NodeID) -> Void)?
  private var waiting: [(condition: (PeerEventRecorder) -> Bool, promise: EventLoopPromise<Void>)] =
    []

  func peerHub(_ hub: PeerConnectionManager, received frame: PeerFrame, from peer: NodeID) {
    received.append((peer, frame))
    respond?(hub, frame, peer)
  }

  func peerHubFinishedReading(_ hub: PeerConnectionManager) {
    bursts += 1
    hub.flush()
    wake()
  }

  func peerHub(_ hub: PeerConnectionManager, connectedTo peer: NodeID) {
    connected.append(peer)
    wake()
  }

  func peerHubChangedGuardedSockets(_ hub: PeerConnectionManager) { wake() }

  func peerHub(_ hub: PeerConnectionManager, disconnectedFrom peer: NodeID, _ loss: PeerDisconnect)
  {
    losses.append((peer, loss))
    wake()
  }

  func peerHub(_ hub: PeerConnectionManager, cannotReach peer: NodeID, _ failure: PeerLinkError) {
    failures.append((peer, failure))
    wake()
  }

  func peerHub(
    _ hub: PeerConnectionManager, identified peer: NodeID, on disk: DiskIncarnation,
    supporting level: FeatureLevel
  ) {
    handshakes.append((peer, disk))
    wake()
  }

  func peerHub(_ hub: PeerConnectionManager, foundDuplicateOf node: NodeID, at address: String) {
    duplicates.append(node)
    wake()
  }

  func peerHub(_ hub: PeerConnectionManager, foundOtherEpoch report: RecoveryEpochMismatch) {
    epochMismatches.append(report)
    wake()
  }

  func peerHub(_ hub: PeerConnectionManager, admittedTo cluster: ClusterID) {
    clusters.append(cluster)
    wake()
  }

  func wait(on loop: any EventLoop, until condition: @escaping (PeerEventRecorder) -> Bool)
    -> EventLoopFuture<Void>
  {
    guard !condition(self) else { return loop.makeSucceededVoidFuture() }
    let promise = loop.makePromise(of: Void.self)
    waiting.append((condition, promise))
    // Time out so that a broken hub fails its test instead of hanging the whole run.
    let watchdog = loop.scheduleTask(in: .seconds(40)) { promise.fail(WaitTimeoutError()) }
    promise.futureResult.whenComplete { _ in watchdog.cancel() }
    return promise.futureResult
  }

  struct WaitTimeoutError: Error {}

  private func wake() {
    let ready = waiting.filter { $0.condition(self) }
    waiting.removeAll { $0.condition(self) }
    for waiter in ready { waiter.promise.succeed(()) }
  }
}

extension PeerEventRecorder {
  /// The rounds of the heartbeats that came from `peer`.
  func rounds(from peer: NodeID) -> [UInt64] {
    received.compactMap {
      guard $0.peer == peer, case .raft(let envelope) = $0.frame,
        case .heartbeat(let beat) = envelope.message
      else { return nil }
      return beat.round
    }
  }
}
