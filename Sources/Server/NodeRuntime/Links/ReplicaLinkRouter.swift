package import ClientProtocol
package import NIOCore
internal import RaftTypes

/// Connects the `ReplicaLink` of every I/O thread to the node's port, and keeps their copies of its
/// status current. Confined to the replica's event loop.
package final class ReplicaLinkRouter {
  /// How long an idle link may miss a new index or revision. Without a delay, every write would
  /// wake every I/O thread of every node.
  static let headerDelay = TimeAmount.milliseconds(100)

  private let port: any ClientCallPort
  private let loop: any EventLoop
  private let endpoints: [ReplicaLinkEndpoint]
  private var status: LinkMailboxes.Status?
  private var timer: Scheduled<Void>?

  package init(links: Int, to port: any ClientCallPort, on loop: any EventLoop) throws {
    (self.port, self.loop) = (port, loop)
    let calls = CallBacklog()
    endpoints = try (0..<links).map { _ in try ReplicaLinkEndpoint(to: port, calls: calls, on: loop)
    }
    for endpoint in endpoints {
      endpoint.onBarrierTaskAcknowledged = { [weak self] in self?.liftBarrier() }
    }
  }

  package func mailboxes(ofLink index: Int) -> LinkMailboxes { endpoints[index].mailboxes }

  /// Whether the I/O threads must catch up before the replica sends more watch events.
  package func hasEventBacklog() -> Bool {
    endpoints.reduce(0) { $0 + $1.mailboxes.events.bytes } >= Limits.eventBacklogBytes
  }

  package func open() -> EventLoopFuture<Void> {
    publishStatus()
    return .andAllSucceed(endpoints.map { $0.open(on: loop) }, on: loop)
  }

  package func close() {
    timer?.cancel()
    for endpoint in endpoints { endpoint.close() }
  }

  /// Runs `task` on a link's thread, in order with the link's responses.
  package func execute(onLink index: Int, _ task: @escaping @Sendable () -> Void) {
    endpoints[index].send(.task(task))
  }

  /// Runs `task` on every link's thread, and withholds later responses until all have run it. A
  /// client that learns of a change on one connection then sees it on all others.
  package func executeAsBarrier(_ task: @escaping @Sendable (_ link: Int) -> Void) {
    guard endpoints.count > 1 else { return execute(onLink: 0) { task(0) } }
    for (index, endpoint) in endpoints.enumerated() { endpoint.addBarrier { task(index) } }
  }

  private func liftBarrier() {
    guard endpoints.allSatisfy({ $0.acknowledgedBarrierTasks > 0 }) else { return }
    for endpoint in endpoints { endpoint.liftBarrier() }
  }

  /// Call it whenever the port's status may have changed, before the port delivers responses.
  package func publishStatus() {
    let new = LinkMailboxes.Status(of: port)
    guard new != status else { return }
    let isUrgent =
      new.leader != status?.leader || new.isReplayingLog != status?.isReplayingLog
      || new.header.term != status?.header.term
    status = new
    for endpoint in endpoints {
      endpoint.unsentStatus = new
      if isUrgent { endpoint.sendStatus() }
    }
    guard !isUrgent, timer == nil else { return }
    timer = loop.assumeIsolated().scheduleTask(in: Self.headerDelay) {
      self.timer = nil
      for endpoint in self.endpoints { endpoint.sendStatus() }
    }
  }
}
