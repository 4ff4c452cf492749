import Determinism
import NetworkTypes

/// A load balancer's chains accept a packet once it has its backend's mark. With FLOW for
/// `ip saddr . th sport . meta mark`, and without the handling of TCP flags:
///
///     chain start { jump hash; jump find; meta mark set 1 jump find; …; goto assign }
///     chain find { FLOW @flows update @flows { FLOW } accept }
///     chain assign { jump hash; update @flows { FLOW }; accept }
///
/// A map from flows to marks would need no search. But nft 1.0.6 crashes on loading its IPv6 rules,
/// and no version loads a saved map on top of one that has another value for the same key.
extension DirectBalancer {
  /// The chains of one load balancer. Each jumps only to chains that are listed after it.
  enum Chain: String, CaseIterable { case start, find, assign, close, hash, all }

  private static let syn = NFTablesExpression.anyTCPFlag(0x02)
  private static let finOrReset = NFTablesExpression.anyTCPFlag(0x05)

  var transport: UInt8 { rule.isUDP ? 17 : 6 }
  var port: [UInt8] { ByteOrder.network(rule.port) }
  var matchTransport: [NFTablesExpression] {
    [.load(.transport, after: 0), .compare(.equal, [transport])]
  }

  /// The set of the flows that are counted and copied.
  var flows: String { "flows_\(id)" }
  /// The set of the connections whose client has sent a FIN or a reset.
  private var closing: String { "closing_\(id)" }

  func name(_ chain: Chain) -> String { "\(chain.rawValue)_\(id)" }

  func chain(of backend: Backend) -> String {
    "to_\(id)_\(backend.target.address.hexadecimal)_\(backend.target.port)"
  }

  /// Adds or replaces the rules. Flows and counters remain.
  func write(replacing old: DirectBalancer?, in batch: inout NFTablesBatch) {
    if old == nil { addSets(in: &batch) }
    for chain in Chain.allCases.map(name) {
      if old == nil { batch.addChain(chain) } else { batch.flush(chain: chain) }
    }
    updateBackends(from: old?.backends ?? [], to: backends, in: &batch)
    for backend in backends { batch.addRule(to: name(.all), [.jump(to: chain(of: backend))]) }
    addSearch(in: &batch)
    if !rule.isUDP { addConnectionStates(in: &batch) }
    batch.addRule(to: name(.find), flow(.member(of: flows)), flow(.update(flows)), [.accept])
    if rule.buckets.isEmpty {
      batch.addRule(to: name(.assign), rule.isUDP ? matchTransport : Self.syn, [rejection])
      batch.addRule(to: name(.assign), [.drop])
    } else {
      addAssignment(in: &batch)
    }
  }

  func delete(in batch: inout NFTablesBatch) {
    for chain in Chain.allCases { batch.delete(chain: name(chain)) }
    updateBackends(from: backends, to: [], in: &batch)
    batch.delete(set: flows)
    if !rule.isUDP { batch.delete(set: closing) }
  }

  private func addSets(in batch: inout NFTablesBatch) {
    let key = NFTablesBatch.concatenation(
      address.family.endpointType, NFTablesBatch.markType)
    let timeouts =
      rule.isUDP
      ? [(flows, Limits.Direct.udpTimeout)]
      : [(flows, Limits.Direct.tcpTimeout), (closing, Limits.Direct.transientTimeout)]
    for (set, timeout) in timeouts {
      batch.addPacketSet(
        set, key: key, size: Limits.Direct.flows, milliseconds: timeout.milliseconds)
    }
  }

  private func updateBackends(from old: [Backend], to new: [Backend], in batch: inout NFTablesBatch)
  {
    func elements(_ backends: [Backend]) -> Set<NFTablesBatch.Element> {
      Set(
        backends.map { .init(key: address.bytes + ByteOrder.host($0.mark), chain: chain(of: $0)) })
    }
    let (before, after) = (elements(old), elements(new))
    batch.delete(Array(before.subtracting(after)), from: DirectHooks.backends)
    for backend in old where !new.contains(where: { $0.target == backend.target }) {
      batch.delete(chain: chain(of: backend))
    }
    for backend in new where !old.contains(where: { $0.target == backend.target }) {
      batch.addChain(chain(of: backend))
      // The copy passes other programs' output chains, where a mark may have another meaning.
      batch.addRule(
        to: chain(of: backend), [.count], NFTablesExpression.setMark(0),
        [.load(backend.target.address.bytes), .duplicate])
    }
    batch.add(Array(after.subtracting(before)), to: DirectHooks.backends)
  }

  private func addSearch(in batch: inout NFTablesBatch) {
    let (start, find) = (name(.start), NFTablesExpression.jump(to: name(.find)))
    // Loopback traffic bypasses the fence, and a backend could not answer it.
    batch.addRule(
      to: start, [.load(.inputType), .compare(.equal, FenceRules.loopback)], matchTransport,
      [rejection])
    batch.addRule(to: start, [.jump(to: name(.hash))])
    batch.addRule(to: start, [find])
    for backend in backends {
      batch.addRule(to: start, NFTablesExpression.setMark(backend.mark), [find])
    }
    batch.addRule(to: start, [.go(to: name(.assign))])
    guard rule.isUDP else { return }
    batch.addRule(
      to: start, NFTablesExpression.FlowState.invalid.match, [.drop],
      comment: "never reached; makes the kernel reassemble fragments")
  }

  private func addConnectionStates(in batch: inout NFTablesBatch) {
    let (find, close) = (name(.find), name(.close))
    // A new connection must not inherit the backend of an earlier one from the same port.
    batch.addRule(
      to: find, Self.syn, flow(.delete(from: flows)), flow(.delete(from: closing)), [.leaveChain])
    batch.addRule(to: find, flow(.member(of: closing)), [.go(to: close)])
    batch.addRule(to: find, Self.finOrReset, flow(.member(of: flows)), [.go(to: close)])
    batch.addRule(
      to: close, flow(.update(closing)), remember(for: Limits.Direct.closingFlowCountedDuration),
      [.accept])
    // Reached if a set is full. Forget the flow, or the last ACK would restore its long timeout.
    batch.addRule(to: close, flow(.delete(from: flows)), [.accept])
  }

  private func addAssignment(in batch: inout NFTablesBatch) {
    let (assign, marks) = (name(.assign), marks)
    let values = rule.targets.map { ByteOrder.host(marks[$0, default: 0]) }
    let map = batch.addAnonymousMap(
      rule.buckets.map { values[Int($0)] }, of: NFTablesBatch.markType)
    batch.addRule(
      to: name(.hash), BucketHash.load(for: rule, address.family), [.map(id: map), .storeMark])
    batch.addRule(to: assign, [.jump(to: name(.hash))])
    if rule.isUDP {
      batch.addRule(to: assign, flow(.update(flows)))
    } else {
      batch.addRule(to: assign, Self.finOrReset, [.go(to: name(.close))])
      batch.addRule(to: assign, remember(for: Limits.Direct.transientTimeout))
    }
    batch.addRule(to: assign, [.accept])
  }

  /// Records the packet's flow for `time`. The element is first created with the set's timeout,
  /// because a saved element fails to load if it expires later than its original timeout.
  private func remember(for time: TimeSpan) -> [NFTablesExpression] {
    flow(.update(flows)) + flow(.update(flows, timeout: time))
  }

  /// Loads the packet's `DirectFlow.key` for a set operation.
  private func flow(_ operation: NFTablesExpression) -> [NFTablesExpression] {
    address.family.loadEndpoint(ofSource: true)
      + [.load(.mark, after: address.family.endpointType.length), operation]
  }

  private var rejection: NFTablesExpression {
    rule.isUDP ? .reject(unreachableCode: address.family == .v4 ? 3 : 4) : .rejectWithReset
  }
}
