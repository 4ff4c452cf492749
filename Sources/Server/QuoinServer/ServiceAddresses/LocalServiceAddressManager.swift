import AddressHosting
import AddressOwnership
import AddressRuntime
import ClientProtocol
import Determinism
import KeyValueStore
import Logging
import NIOCore
import NodeRuntime
import RaftCore
import RaftTypes
import Replica
import WriteAheadLog

/// Connects the replica to this host's `ServiceAddressHost`. Confined to the node's event loop.
final class LocalServiceAddressManager: ServiceAddressDriver {
  private let runtime: HostingRuntime<ServiceAddressHost>
  private let tasks: HostTaskRunner
  private let loop: any EventLoop
  private var postponed: [(inout ServiceAddressHost, Instant) -> Void] = []
  /// While true, updates for the `ServiceAddressHost` are queued, so it starts no health check and
  /// claims no address.
  var isPaused = false {
    didSet { while !isPaused, !postponed.isEmpty { runtime.update(postponed.removeFirst()) } }
  }

  /// Nil if this node is not configured to hold service addresses.
  init?(
    _ configuration: NodeConfiguration, _ identity: DiskIdentity,
    _ replica: ReplicaLoop<some Any, some Any>,
    on loop: any EventLoop, log: Logger
  ) {
    let (services, consensus) = (configuration.services, configuration.consensus)
    guard !services.networks.isEmpty else { return nil }
    self.loop = loop
    let settings = ServiceAddressHost.Settings(
      cluster: identity.cluster, node: identity.node, networks: services.networks,
      port: UInt16(clamping: configuration.client.port),
      times: .init(maxElectionTimeout: consensus.maxElectionTimeout, heartbeat: consensus.heartbeat)
    )
    tasks = HostTaskRunner(
      programs: services.programs, claimsDirectory: configuration.data + "/claims", on: loop,
      log: log
    ) { [weak replica] in replica?.replica.state.store.registrations(under: $0) }
    runtime = HostingRuntime(
      ServiceAddressHost(settings, seed: .random(in: .min ... .max)),
      guardSocket: services.guardSocket, tasks: tasks, on: loop, log: log)
    runtime.onReport = { [weak replica] report in
      switch report {
      case .service(let address, let event): replica?.enqueue(.service(address, event))
      case .serviceExpiryMargin(let margin): replica?.enqueue(.serviceExpiryMargin(margin))
      case .balancer(let update): replica?.enqueue(.balancer(update))
      case .path(let report): replica?.enqueue(.path(report))
      case .vip, .vipTier, .vipProblem, .vipUnverified, .servesVIP, .drainVIP, .resumeVIP,
        .vipDrained:
        break
      }
    }
  }

  /// Runs the release hooks for addresses that an earlier process held when it crashed, and tells
  /// the replica of that process's candidacies before its first step.
  func releaseLeftovers() {
    runtime.updateNow {
      $0.start(unreleased: tasks.unreleasedHooks, pinned: tasks.markedAsPinned, at: $1)
    }
  }

  private func submit(_ change: @escaping (inout ServiceAddressHost, Instant) -> Void) {
    if isPaused { postponed.append(change) } else { runtime.update(change) }
  }

  func update(_ entries: [ServiceAddressEntry]) { submit { $0.update(entries, at: $1) } }

  func perform(_ action: ServiceAddressAction) {
    submit { $0.perform(action.action, on: action.address, at: $1) }
  }

  func receive(_ update: BalancerUpdate) { submit { $0.receive(update, at: $1) } }

  func setNoticeRecipients(_ recipients: ReleaseNoticeRecipients) {
    runtime.setNoticeRecipients(recipients)
  }

  /// Releases all service addresses. The future completes when their units have stopped and their
  /// release hooks have run.
  func stop() -> EventLoopFuture<Void> {
    let stopped = loop.makePromise(of: Void.self)
    runtime.onStep = { [unowned runtime] in
      guard runtime.host.hasStopped else { return }
      runtime.stop()
      stopped.succeed()
    }
    runtime.updateNow { $0.stop(at: $1) }
    return stopped.futureResult
  }
}

extension Store {
  /// Returns the backend registrations stored under a load balancer's key prefix.
  func registrations(under prefix: String) -> [BackendRegistration]? {
    let query = RangeQuery(
      range: .prefix(Array(prefix.utf8)[...]), limit: UInt32(2 * LoadBalancerConfig.maxBackends),
      maxBytes: 1 << 20)
    return try? read(query).items.map { BackendRegistration(key: $0.key, value: $0.value) }
  }
}
