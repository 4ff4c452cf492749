internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import KeyValueStore
internal import RaftTypes
internal import Replica

/// Runs the production API services for one simulated process, using its clock and replica.
final class SimulatedAPIServiceHost: TimeAndRandomSource, AuditSink {
  let port: ReplicaPort
  let vipListener = SimulatedListener()
  let ownListener = SimulatedListener()
  private var lastAudited: AuditEvent?
  /// The requests that stay open until their client disconnects, keyed by connection ID.
  private var connections: [UInt64: RequestContext] = [:]
  var watches: [UInt64: WatchSubscription] = [:]
  private var timers: [UInt64: () -> Void] = [:]
  private var lastTimer: UInt64 = 0
  private var layers: (direct: ClientRequestDispatcher, inspected: ClientRequestDispatcher)?
  private let authenticator = CertificateNameAuthenticator()
  private unowned let world: SimulatedCluster
  private unowned let node: SimulatedNode

  init(of node: SimulatedNode, in world: SimulatedCluster) {
    (self.node, self.world) = (node, world)
    port = ReplicaPort(node: node.id)
    port.send = { [unowned world, unowned node] in world.enqueue($0, to: node) }
    let inspected = ClientRequestDispatcher(
      port: ResponseValidatingProxy(port, world), environment: self)
    inspected.authenticator = authenticator
    let direct = ClientRequestDispatcher(port: port, environment: self)
    // Enable audit logging only on the first node, because auditing decodes every write and slows
    // the simulation.
    if node.nodeIndex == 0 { direct.audit = self }
    layers = (direct, inspected)
  }

  /// Breaks the reference cycles of open requests, without any effect on the run.
  func shutDown() {
    port.send = { _ in }
    let layers = layers.take()
    for context in connections.values { context.end() }
    (connections, watches, timers) = ([:], [:], [:])
    layers?.direct.audit = nil
    port.abandonAll()
  }

  var openContexts: Int { layers.map { $0.direct.openContexts + $0.inspected.openContexts } ?? 0 }

  func updatePermissions(_ permissions: AuthTable) {
    authenticator.update(permissions)
    layers?.inspected.requiresAuthentication = permissions.isEnabled
  }

  /// Creates the context for a client request. Returns nil after shutdown.
  /// - Parameters:
  ///   - connection: The ID to pass to `hangUp`, or nil if the request ends with its response.
  ///   - inspected: Whether to verify the responses to the services' internal calls.
  func open(
    _ connection: UInt64?, as caller: Caller?, timeout: TimeSpan, inspected: Bool = false
  ) -> RequestContext? {
    guard let services = inspected ? layers?.inspected : layers?.direct else { return nil }
    let context = RequestContext(services, caller: caller, timeout: timeout)
    if let connection { connections[connection] = context }
    return context
  }

  /// Performs a linearizable read for the node itself, and reports whether it succeeded.
  func synchronize(timeout: TimeSpan, _ completion: @escaping (Bool) -> Void) {
    layers?.direct.synchronize(timeout: timeout) { completion((try? $0.get()) != nil) }
  }

  func hangUp(_ connection: UInt64) {
    watches[connection] = nil
    connections.removeValue(forKey: connection)?.end()
  }

  func fire(_ timer: UInt64) { timers.removeValue(forKey: timer)?() }

  func record(_ event: AuditEvent) { lastAudited = event }

  func takeAudited() -> AuditEvent? { lastAudited.take() }

  // MARK: TimeAndRandomSource

  var now: Instant { layers == nil ? Instant(nanoseconds: 0) : node.clock.local(world.now) }

  func schedule(after delay: TimeSpan, _ body: @escaping () -> Void) -> () -> Void {
    guard layers != nil else { return {} }
    lastTimer += 1
    timers[lastTimer] = body
    world.eventQueue.add(
      .serviceTimer(node.nodeIndex, runID: node.runID, lastTimer),
      at: node.clock.simulationTime(now + delay))
    return { [weak self, timer = lastTimer] in self?.timers[timer] = nil }
  }

  func randomNumber() -> UInt64 { world.clientRandom.next() }
}

/// Accepts any client certificate whose name matches an existing user, without further checks.
private final class CertificateNameAuthenticator: Authenticator {
  private var permissions: AuthTable?
  private(set) var generation: UInt64 = 0

  func update(_ permissions: AuthTable) {
    self.permissions = permissions
    generation += 1
  }

  func identify(
    _ credential: Credential, isStillNeeded isWanted: @escaping () -> Bool,
    _ completion: @escaping Completion<Caller>
  ) {
    guard let name = claimedUser(in: credential), hasUser(name) else {
      return completion(.failure(ClientError(.notSignedIn)))
    }
    completion(.success(.user(name, password: 0)))
  }

  func logIn(
    _ user: String, password: Bytes, isStillNeeded isWanted: @escaping () -> Bool,
    _ completion: @escaping Completion<AccessToken>
  ) { preconditionFailure("simulated clients have no passwords") }

  func hash(
    _ password: Bytes, isStillNeeded isWanted: @escaping () -> Bool,
    _ completion: @escaping Completion<PasswordRecord>
  ) { preconditionFailure("simulated clients have no passwords") }

  func isRoot(_ caller: Caller) -> Bool { permissions?.isRoot(caller) ?? false }

  func hasUser(_ name: String) -> Bool { permissions?.user(named: name) != nil }

  func claimedUser(in credential: Credential) -> String? {
    if case .certificate(let name, _) = credential { name } else { nil }
  }
}
