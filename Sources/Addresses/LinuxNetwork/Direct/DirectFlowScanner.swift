import Glibc
import NetworkTypes

/// Reads the flows and counters of the direct load balancers, a bounded step at a time.
final class DirectFlowScanner {
  /// The scan of one load balancer.
  private struct Progress {
    let balancer: DirectBalancer
    let targets: [UInt32: PortForwardingRule.Target]
    /// The flows from the previous scan or a restore that this listing has not shown yet. A listing
    /// skips elements when others expire meanwhile, so these are looked up one by one.
    var unconfirmed: Set<DirectFlow>
    var seen: Set<DirectFlow> = []
    var overridden: Set<DirectFlow> = []
    var connections: [UInt32: UInt64] = [:]
    var scan: FlowScan

    mutating func record(_ flow: DirectFlow) {
      guard let target = targets[flow.mark], seen.insert(flow).inserted else { return }
      unconfirmed.remove(flow)
      connections[flow.mark, default: 0] += 1
      if BucketHash.target(of: flow.client, port: flow.port, in: balancer.rule) == target { return }
      guard scan.overrides.count < Limits.flowOverrides else {
        scan.omitted += 1
        return
      }
      overridden.insert(flow)
      scan.overrides.append(
        FlowOverride(
          balancer.rule.listener, client: flow.client, clientPort: flow.port, backend: target,
          sourcePort: flow.port))
    }
  }

  private let ruleset: DirectRuleset
  private let socket: NFTablesSocket
  private let listing = NetlinkListing("list a direct load balancer's connections")
  private var queue: [DirectBalancer] = []
  private var current: Progress?
  private var scans: [IPAddress: FlowScan] = [:]
  /// By the load balancer's ID.
  private var lastOverridden: [UInt32: Set<DirectFlow>] = [:]

  init(_ ruleset: GuardRuleset, _ socket: NFTablesSocket) {
    (self.ruleset, self.socket) = (ruleset.direct, socket)
  }

  /// Nil until the pass is complete. After an error, the next call begins a new pass.
  func step() throws(NetworkError) -> [FlowScan]? {
    if queue.isEmpty, current == nil {
      queue = Array(ruleset.balancers.values.joined())
      let installed = Set(queue.map(\.id))
      lastOverridden = lastOverridden.filter { installed.contains($0.key) }
    }
    do {
      if current == nil { try startNext() }
      if var progress = current.take(), try !advance(&progress) { current = progress }
    } catch {
      (queue, scans) = ([], [:])
      throw error
    }
    guard queue.isEmpty, current == nil else { return nil }
    defer { scans = [:] }
    return Array(scans.values)
  }

  private func startNext() throws(NetworkError) {
    guard let balancer = queue.popLast().flatMap(ruleset.installedVersion) else { return }
    try listing.start(
      ruleset.hooks(of: balancer.address).table.query(.elements, set: balancer.flows))
    current = Progress(
      balancer: balancer, targets: balancer.backends.reduce(into: [:]) { $0[$1.mark] = $1.target },
      unconfirmed: lastOverridden[balancer.id, default: []].union(
        ruleset.takeRestored(of: balancer)),
      scan: scans.removeValue(forKey: balancer.address) ?? FlowScan(balancer.address))
  }

  /// Returns whether the load balancer is finished.
  private func advance(_ progress: inout Progress) throws(NetworkError) -> Bool {
    if listing.isActive {
      for element in try nextReplies(of: progress.balancer).flatMap({
        NFTablesAttributes($0).list(3)
      }) {
        if let flow = element.data(1).flatMap(DirectFlow.init(key:)) { progress.record(flow) }
      }
      if listing.isActive { return false }
    }
    let balancer = progress.balancer
    for flow in Array(progress.unconfirmed.prefix(Limits.Direct.lookupsPerStep)) {
      if try exists(flow, in: balancer) { progress.record(flow) }
      progress.unconfirmed.remove(flow)
    }
    guard progress.unconfirmed.isEmpty else { return false }
    for backend in balancer.backends where balancer.rule.targets.contains(backend.target) {
      var observation = BackendObservation(balancer.rule.listener, backend.target)
      observation.traffic = try traffic(to: backend, of: balancer)
      observation.traffic?.connections = progress.connections[backend.mark, default: 0]
      progress.scan.backends.append(observation)
    }
    ruleset.recordScan(of: balancer, marksInUse: Set(progress.connections.keys))
    (scans[balancer.address], lastOverridden[balancer.id]) = (progress.scan, progress.overridden)
    return true
  }

  /// A load balancer's removal must not fail the pass for the others.
  private func nextReplies(of balancer: DirectBalancer) throws(NetworkError) -> [NetlinkReply] {
    do { return try listing.next() } catch {
      guard ruleset.installedVersion(of: balancer) == nil else { throw error }
      return []
    }
  }

  private func exists(_ flow: DirectFlow, in balancer: DirectBalancer) throws(NetworkError) -> Bool
  {
    try ruleset.hooks(of: balancer.address).table
      .contains(flow.key, in: balancer.flows, by: socket.opened())
  }

  /// Nil if the backend's rule is gone.
  private func traffic(to backend: DirectBalancer.Backend, of balancer: DirectBalancer)
    throws(NetworkError) -> BackendTraffic?
  {
    let rule = try ruleset.hooks(of: balancer.address).table
      .list(.rules, set: balancer.chain(of: backend), by: socket.opened()).first
    // NFTA_COUNTER_BYTES of the rule's first expression.
    guard let counter = rule?[nested: 4][nested: 1][nested: 2][payload: 1],
      let bytes: UInt64 = ByteOrder.network(counter, at: 0)
    else { return nil }
    var traffic = BackendTraffic()
    traffic.bytesToBackend = bytes
    return traffic
  }
}
