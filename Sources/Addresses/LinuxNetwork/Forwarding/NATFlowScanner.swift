package import NetworkTypes

/// Examines the flows of the load balancers in NAT mode, in short steps (decision 71). It finds
/// those that a standby would forward differently, measures each backend's traffic, and deletes the
/// flows that must end.
package final class NATFlowScanner {
  private typealias ID = LoadBalancerRules.ID

  private struct Pass {
    /// The load balancers that were installed when the pass began.
    let balancers: Set<ID>
    var unmeasured: [ID]
    var scans: [IPAddress: FlowScan] = [:]
    var connections: [ID: [PortForwardingRule.Target: UInt64]] = [:]
    var overrideCount = 0
    /// The keys of `LoadBalancerDispatch.retried`.
    var retried: Set<[UInt8]> = []
    /// UDP flows to copy, if TCP flows leave room under the limit. Most are finished exchanges.
    var udpOverrides: [(address: IPAddress, flow: FlowOverride)] = []
  }

  private let ruleset: GuardRuleset
  private let socket: NFTablesSocket
  private let closing: ClosingFlowResumer
  private let listing = NetlinkListing("list tracked connections")
  private var pass: Pass?
  /// The load balancers of the last complete pass.
  private var known: Set<ID> = []
  var overrideLimit = Limits.flowOverrides

  package init(_ ruleset: GuardRuleset, _ socket: NFTablesSocket) {
    (self.ruleset, self.socket, closing) = (ruleset, socket, ClosingFlowResumer(ruleset, socket))
  }

  /// Invalidates the current pass, which could miss the flows being restored for it.
  package func expectRestoredFlows(of address: IPAddress) {
    pass?.scans[address] = nil
    known = known.filter { $0.address != address }
  }

  /// Nil until a pass has covered every address. After that or an error, another begins.
  package func step() throws(NetworkError) -> [FlowScan]? {
    if pass == nil {
      if ruleset.balancers.isEmpty, known.isEmpty { return [] }
      if try closing.step() { try begin() }
    }
    guard var current = pass.take() else { return nil }
    if listing.isActive { try readFlows(into: &current) } else { try measure(&current) }
    guard !listing.isActive, current.unmeasured.isEmpty else {
      pass = current
      return nil
    }
    for (address, flow) in current.udpOverrides { add(flow, of: address, to: &current) }
    let installed = Set(ruleset.balancers.keys.lazy.map(\.address))
    guard installed.isSubset(of: current.scans.keys) else { return nil }
    known = current.balancers
    return current.scans.values.filter { installed.contains($0.address) }
      .sorted { $0.address < $1.address }
  }

  private func begin() throws(NetworkError) {
    let balancers = Set(ruleset.balancers.keys)
    // A UDP flow that is older than its load balancer would stay untranslated while it is in use.
    let hasNewUDP = balancers.subtracting(known).contains { $0.listener.isUDP }
    try listing.start(TrackedFlow.listRequest(onlyDNAT: !hasNewUDP))
    pass = Pass(balancers: balancers, unmeasured: balancers.sorted { $0.listener > $1.listener })
    for id in balancers { pass?.scans[id.address] = FlowScan(id.address) }
    for family in Set(balancers.filter { !$0.listener.isUDP }.map(\.address.family)) {
      let set = family.set(LoadBalancerDispatch.retried)
      let keys = try ruleset.rules.inet.elements(of: set, by: socket.opened()).map(\.key)
      pass?.retried.formUnion(keys)
    }
  }

  private func readFlows(into pass: inout Pass) throws(NetworkError) {
    var deletions = 0
    for _ in 0..<Limits.flowDatagramsPerCall
    where listing.isActive && deletions < Limits.flowChangesPerStep {
      for reply in try TrackedFlow.next(in: listing) {
        let isOpen = TrackedFlow.isOpen(reply)
        guard isOpen || !pass.retried.isEmpty, let flow = TrackedFlow(reply) else { continue }
        let id = ID(address: flow.service.address, listener: flow.listener)
        let balancer = ruleset.balancers[id]
        if isOpen && mustEnd(flow, of: balancer) || isStuck(flow, of: balancer, in: pass) {
          try flow.delete(by: socket)
          deletions += 1
          if isOpen, !flow.isUDP, balancer?.rule.evicts(flow.backend) == true { try reset(flow) }
        } else if isOpen, let balancer {
          record(flow, of: balancer, in: &pass)
        }
      }
    }
  }

  private func isStuck(_ flow: TrackedFlow, of balancer: LoadBalancerRules?, in pass: Pass) -> Bool
  {
    guard !pass.retried.isEmpty, balancer?.isLive(flow.backend) == false else { return false }
    return pass.retried.contains(
      [flow.client, flow.backend].flatMap { $0.address.key(port: $0.port) })
  }

  /// The client's reply to a tickle ACK goes to another backend, which resets the connection.
  private func reset(_ flow: TrackedFlow) throws(NetworkError) {
    try TCPConnections.tickle([
      Flow(
        local: flow.service.address, localPort: flow.service.port, remote: flow.client.address,
        remotePort: flow.client.port)
    ])
  }

  private func mustEnd(_ flow: TrackedFlow, of balancer: LoadBalancerRules?) -> Bool {
    if let balancer { return balancer.evicts(flow.backend) }
    // A removed load balancer's flows would otherwise last as long as any other NAT rule does.
    // Behind a closed fence, the rules may only be missing until they are repaired.
    return flow.isFullyTranslated && ruleset.full.contains(flow.service.address)
      && ruleset.full.contains(flow.source.address) && !ruleset.isClosed(flow.service.address)
  }

  private func record(_ flow: TrackedFlow, of balancer: LoadBalancerRules, in pass: inout Pass) {
    pass.connections[balancer.id, default: [:]][flow.backend, default: 0] += 1
    // A backend on this host sees the client's own address, which no other holder could present.
    guard flow.isFullyTranslated, flow.source.address == balancer.source else { return }
    let client = flow.client
    let computed = BucketHash.target(of: client.address, port: client.port, in: balancer.rule)
    if flow.backend == computed, flow.source.port == client.port { return }
    let override = FlowOverride(
      flow.listener, client: client.address, clientPort: client.port, backend: flow.backend,
      sourcePort: flow.source.port)
    if !flow.isUDP {
      add(override, of: balancer.address, to: &pass)
    } else if pass.udpOverrides.count < overrideLimit {
      pass.udpOverrides.append((balancer.address, override))
    } else {
      pass.scans[balancer.address]?.omitted += 1
    }
  }

  private func add(_ flow: FlowOverride, of address: IPAddress, to pass: inout Pass) {
    if pass.overrideCount < overrideLimit {
      pass.scans[address]?.overrides.append(flow)
      pass.overrideCount += 1
    } else {
      pass.scans[address]?.omitted += 1
    }
  }

  private func measure(_ pass: inout Pass) throws(NetworkError) {
    for _ in 0..<Limits.balancersMeasuredPerStep {
      guard let id = pass.unmeasured.popLast(), let balancer = ruleset.balancers[id] else {
        continue
      }
      let table = ruleset.rules.inet
      let sent = try table.byteCounts(of: balancer.counters(.toBackend), by: socket.opened())
      let received = try table.byteCounts(of: balancer.counters(.fromBackend), by: socket.opened())
      for target in balancer.rule.targets {
        let key = target.address.key(port: target.port)
        var (observation, traffic) = (BackendObservation(id.listener, target), BackendTraffic())
        traffic.connections = pass.connections[id]?[target] ?? 0
        (traffic.bytesToBackend, traffic.bytesFromBackend) = (sent[key] ?? 0, received[key] ?? 0)
        observation.traffic = traffic
        pass.scans[id.address]?.backends.append(observation)
      }
    }
  }
}
