import NetworkTypes

/// The nftables rules of one load balancer in NAT mode. They share a table with the fence, so that
/// no flush removes only the fence. In nft(8) syntax, where X is `0a000065_tcp_80`:
///
///     set sent_X { BACKEND . PORT counter, … }                  # received_X likewise
///     chain screen_X {
///       ct state invalid tcp flags fin add @unknown_fin4 { CLIENT . PORT . ADDRESS . PORT }
///       ct state invalid tcp flags rst add @unknown_rst4 { … }
///       ct state invalid drop
///     }
///     chain to_backend_X { dnat to BUCKET map { 0 : BACKEND . PORT, … } }
///     chain account_X { ct direction original ip daddr . tcp dport @sent_X accept; … }
///     chain set_source_X { tcp flags ! syn snat to SOURCE:tcp sport; snat to SOURCE }
///
/// Connections survive a failover: the new holder hashes a client's next packet to the same backend
/// and applies the same SNAT. Decision 71 covers the exceptions. All forwarded packets arrive
/// addressed to the service address or the source address, so a fence applies to them.
struct LoadBalancerRules: Equatable {
  typealias Stage = LoadBalancerDispatch.Stage

  struct ID: Hashable {
    let address: IPAddress
    let listener: ListenerPort
  }

  enum Direction: String, CaseIterable {
    case toBackend = "sent"
    case fromBackend = "received"
  }

  private static let syn: UInt8 = 2

  let address: IPAddress
  let rule: PortForwardingRule

  var id: ID { ID(address: address, listener: rule.listener) }
  var source: IPAddress { rule.source ?? address }

  /// Whether flows must leave the backend. A TCP connection cannot move, so it may finish on a
  /// removed backend.
  func evicts(_ backend: PortForwardingRule.Target) -> Bool {
    rule.evicts(backend) || rule.isUDP && !rule.targets.contains(backend)
  }

  /// Whether the backend is neither down nor removed.
  func isLive(_ backend: PortForwardingRule.Target) -> Bool {
    rule.targets.contains(backend) && !rule.evicted.contains(backend)
  }

  func chain(_ stage: Stage) -> String { name(stage.rawValue) }

  /// The set of the targets, each with its byte counter.
  func counters(_ direction: Direction) -> String { name(direction.rawValue) }

  var matchProtocol: [NFTablesExpression] {
    [.load(NFTablesExpression.MetaKey.transport), .compare(.equal, [rule.isUDP ? 17 : 6])]
  }

  /// Matches and counts a packet to or from a target.
  func match(_ direction: Direction) -> [NFTablesExpression] {
    family.matchPacket + matchProtocol + family.loadEndpoint(ofSource: direction == .fromBackend)
      + [.member(of: counters(direction))]
  }

  /// Adds or replaces the rules. Tracked connections keep their backends, and targets their counts.
  /// - Parameter canReject: false to drop the connections that would be rejected.
  func set(replacing old: Self?, canReject: Bool, in batch: inout NFTablesBatch) {
    for stage in Stage.allCases {
      if old == nil { batch.addChain(chain(stage)) } else { batch.flush(chain: chain(stage)) }
    }
    if !rule.isUDP { addRetryDetection(replacing: old, in: &batch) }
    let (before, after) = (old?.elements ?? [], elements)
    for direction in Direction.allCases {
      let set = counters(direction)
      if old == nil { batch.addSet(set, .plain, key: family.endpointType, counting: true) }
      batch.add(Array(after.subtracting(before)), to: set)
      batch.delete(Array(before.subtracting(after)), from: set)
      batch.addRule(
        to: chain(.account),
        [.load(.direction), .compare(.equal, [direction == .toBackend ? 0 : 1])],
        match(direction), [.accept])
    }
    addScreen(in: &batch)
    if rule.buckets.isEmpty {
      addRejection(canReject: canReject, in: &batch)
    } else {
      addBackendChoice(in: &batch)
      addSourceChoice(in: &batch)
    }
  }

  func delete(in batch: inout NFTablesBatch) {
    for stage in Stage.allCases { batch.delete(chain: chain(stage)) }
    for direction in Direction.allCases { batch.delete(set: counters(direction)) }
    if !rule.isUDP { batch.delete(set: name("live")) }
  }

  /// A client that reconnects from the same port follows its old tracking entry, and each SYN keeps
  /// that entry alive. `NATFlowScanner` deletes the entries that this rule records.
  private func addRetryDetection(replacing old: Self?, in batch: inout NFTablesBatch) {
    let (set, before, after) = (name("live"), old?.liveElements ?? [], liveElements)
    if old == nil { batch.addSet(set, .plain, key: family.endpointType) }
    batch.add(Array(after.subtracting(before)), to: set)
    batch.delete(Array(before.subtracting(after)), from: set)
    batch.addRule(
      to: chain(.account), flags(Self.syn, anySet: true),
      [.load(.direction), .compare(.equal, [0])],
      family.matchPacket, family.loadEndpoint(ofSource: false), [.notMember(of: set)],
      loadConnection, [.insert(into: family.set(LoadBalancerDispatch.retried))])
  }

  /// An invalid packet bypasses NAT, and would reach this host's own service.
  private func addScreen(in batch: inout NFTablesBatch) {
    let invalid = NFTablesExpression.FlowState.invalid.match
    for flag in ClosingFlowResumer.Flag.allCases where !rule.isUDP {
      batch.addRule(
        to: chain(.screen), invalid, family.matchPacket, flags(flag.rawValue, anySet: true),
        loadConnection,
        [.insert(into: flag.set(family))])
    }
    batch.addRule(to: chain(.screen), invalid, [.drop])
  }

  /// A previous holder's connection is not reset, because its backend may soon be active again.
  private func addRejection(canReject: Bool, in batch: inout NFTablesBatch) {
    if canReject {
      batch.addRule(
        to: chain(.toBackend), FenceRules.unlessReloadedRule,
        rule.isUDP ? [.rejectAsUnreachable] : flags(Self.syn, anySet: true) + [.rejectWithReset],
        comment: FenceRules.unlessReloadedRuleComment)
    }
    batch.addRule(to: chain(.toBackend), [.drop])
  }

  private func addBackendChoice(in batch: inout NFTablesBatch) {
    let targets = rule.targets.map { $0.address.key(port: $0.port) }
    let map = batch.addAnonymousMap(rule.buckets.map { targets[Int($0)] }, of: family.endpointType)
    batch.addRule(
      to: chain(.toBackend), FenceRules.unlessReloadedRule, family.matchPacket, matchProtocol,
      [.load(.transport, offset: 2, count: 2), .compare(.equal, ByteOrder.network(rule.port))],
      BucketHash.load(for: rule, family),
      [
        .map(id: map),
        .translateDestination(family: family.netfilterNumber, addressLength: family.byteCount),
      ], comment: FenceRules.unlessReloadedRuleComment)
  }

  private func addSourceChoice(in batch: inout NFTablesBatch) {
    // A packet whose destination is still the service address comes from a local client on a host
    // that does not hold the address. Its source address must not change.
    let translated = family.loadDestination + [.compare(.unequal, address.bytes)]
    if !rule.isUDP {
      // A connection taken over midway must keep its client's port. The backend would not recognize
      // another, which may also belong to an idle connection not yet seen here.
      batch.addRule(
        to: chain(.setSource), translated, flags(Self.syn, anySet: false),
        [
          .load(source.bytes), .load(.transport, offset: 0, count: 2, after: 16),
          .translateSource(family: family.netfilterNumber, portsAfter: [16]),
        ])
    }
    addPrivilegedSourceChoice(after: translated, in: &batch)
    batch.addRule(
      to: chain(.setSource), translated,
      [.load(source.bytes), .translateSource(family: family.netfilterNumber)])
  }

  /// By default the kernel maps a port below 1024 to one of a few hundred such ports. NFS servers
  /// require that, so TCP gets any port only once a retransmitted SYN shows that none was free.
  private func addPrivilegedSourceChoice(
    after match: [NFTablesExpression], in batch: inout NFTablesBatch
  ) {
    let isPrivileged =
      match + matchProtocol + [
        .load(.transport, offset: 0, count: 2), .compare(.less, ByteOrder.network(UInt16(1024))),
      ]
    if !rule.isUDP {
      let set = family.set(LoadBalancerDispatch.privileged)
      batch.addRule(
        to: chain(.setSource), isPrivileged, loadConnection, [.notMember(of: set)], loadConnection,
        [.insert(into: set), .load(source.bytes), .translateSource(family: family.netfilterNumber)])
    }
    batch.addRule(
      to: chain(.setSource), isPrivileged,
      [
        .load(source.bytes), .load([0, 1], after: 16), .load([0xff, 0xff], after: 32),
        .translateSource(family: family.netfilterNumber, portsAfter: [16, 32]),
      ])
  }

  private var family: IPAddress.Family { address.family }

  private var loadConnection: [NFTablesExpression] {
    family.loadEndpoint(ofSource: true)
      + family.loadEndpoint(ofSource: false, after: family.endpointType.length)
  }

  private var liveElements: Set<NFTablesBatch.Element> {
    Set(rule.targets.filter(isLive).map { .init(key: $0.address.key(port: $0.port)) })
  }

  private var elements: Set<NFTablesBatch.Element> {
    Set(rule.targets.map { .init(key: $0.address.key(port: $0.port)) })
  }

  private func name(_ prefix: String) -> String {
    "\(prefix)_\(address.hexadecimal)_\(rule.isUDP ? "udp" : "tcp")_\(rule.port)"
  }

  private func flags(_ mask: UInt8, anySet: Bool) -> [NFTablesExpression] {
    matchProtocol + [
      .load(.transport, offset: 13, count: 1), .mask([mask]),
      .compare(anySet ? .unequal : .equal, [0]),
    ]
  }
}
