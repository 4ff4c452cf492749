import NetworkTypes

/// What the direct load balancers of one address family share (decision 72). For IPv4:
///
///     table inet quoin_guard_1234567890 {
///       chain direct_untrack4 { PORT @direct_ports4 notrack }                     # prerouting
///       chain direct_admit4 { PORT @direct_ports4 NOT-A-COPY meta mark set ADMITTED }   # -490
///       chain direct_drop4 { PORT @direct_ports4 drop }                                 # -487
///     }
///     table ip quoin_guard_1234567890 {
///       chain choose { meta mark ADMITTED NOT-A-COPY ip daddr vmap @addresses }         # -489
///       chain send { NOT-A-COPY ip daddr . meta mark vmap @backends }                   # -488
///     }
///
/// The numbers are priorities at the input hook, where the fence has -500. Only the fence's table
/// admits a packet, so the other table forwards nothing without it.
struct DirectHooks {
  static let backends = "backends"
  private static let addresses = "addresses"
  /// The sets in the fence's table that admit an address's packets.
  static let portSet = "direct_ports"
  static let addressSet = "direct_addresses"

  let family: IPAddress.Family
  let owner: GuardID

  var table: NFTable { NFTable(family: family == .v4 ? .ip : .ip6, name: owner.table) }
  private var inet: NFTable { NFTable(family: .inet, name: owner.table) }
  private var ports: String { family.set(Self.portSet) }
  private var served: String { family.set(Self.addressSet) }
  private var untrack: String { family.set("direct_untrack") }
  private var admit: String { family.set("direct_admit") }
  private var drop: String { family.set("direct_drop") }

  func add(in batch: inout NFTablesBatch) {
    addAdmission(in: &batch)
    batch.table = table
    batch.addTable()
    batch.addSet(Self.addresses, .verdictMap, key: family.dataType)
    batch.addSet(
      Self.backends, .verdictMap,
      key: NFTablesBatch.concatenation(family.dataType, NFTablesBatch.markType))
    batch.addChain("choose", at: .input, priority: -489)
    batch.addRule(
      to: "choose", [.load(.mark), .compare(.equal, ByteOrder.host(owner.port))],
      FenceRules.unlessReloadedRule, NFTablesExpression.setMark(0),
      [family.destination, .dispatch(by: Self.addresses)],
      comment: FenceRules.unlessReloadedRuleComment)
    batch.addChain("send", at: .input, priority: -488)
    batch.addRule(
      to: "send", FenceRules.unlessReloadedRule,
      [family.destination, .load(.mark, after: family.byteCount), .dispatch(by: Self.backends)],
      comment: FenceRules.unlessReloadedRuleComment)
  }

  private func addAdmission(in batch: inout NFTablesBatch) {
    batch.table = inet
    batch.addSet(served, .plain, key: family.dataType)
    batch.addSet(
      ports, .plain,
      key: NFTablesBatch.concatenation(
        family.dataType, NFTablesBatch.protocolType, NFTablesBatch.portType))
    let isBalanced: [NFTablesExpression] =
      family.loadDestination + [
        .load(.transport, after: family.byteCount),
        .load(.transport, offset: 2, count: 2, after: family.byteCount + 4), .member(of: ports),
      ]
    // Connection tracking would see only one direction, and would allow other programs' DNAT.
    batch.addChain(untrack, at: .prerouting, priority: -300)
    batch.addRule(to: untrack, isBalanced, [.untrack])
    batch.addChain(admit, at: .input, priority: -490)
    for match in [
      isBalanced, family.matchPacket + isTooBig + [family.destination, .member(of: served)],
    ] {
      batch.addRule(
        to: admit, match, FenceRules.unlessReloadedRule, NFTablesExpression.setMark(owner.port),
        comment: FenceRules.unlessReloadedRuleComment)
    }
    batch.addChain(drop, at: .input, priority: -487)
    batch.addRule(to: drop, isBalanced, [.drop])
  }

  func delete(in batch: inout NFTablesBatch) {
    batch.table = inet
    for chain in [untrack, admit, drop] { batch.delete(chain: chain) }
    for set in [ports, served] { batch.delete(set: set) }
    batch.table = table
    batch.deleteTable()
  }

  /// Changes which load balancers receive an address's packets.
  func update(
    _ address: IPAddress, from old: [DirectBalancer], to new: [DirectBalancer],
    in batch: inout NFTablesBatch
  ) {
    func elements(_ balancers: [DirectBalancer]) -> Set<NFTablesBatch.Element> {
      Set(
        balancers.map { .init(key: address.bytes + [$0.transport, 0, 0, 0] + $0.port + [0, 0]) })
    }
    batch.table = inet
    batch.delete(Array(elements(old).subtracting(elements(new))), from: ports)
    batch.add(Array(elements(new).subtracting(elements(old))), to: ports)
    if old.isEmpty { batch.add([.init(key: address.bytes)], to: served) }
    if new.isEmpty { batch.delete([.init(key: address.bytes)], from: served) }

    batch.table = table
    let chain = "ports_" + address.hexadecimal
    let element = NFTablesBatch.Element(key: address.bytes, chain: chain)
    if new.isEmpty {
      batch.delete([element], from: Self.addresses)
      return batch.delete(chain: chain)
    }
    if old.isEmpty {
      batch.addChain(chain)
      batch.add([element], to: Self.addresses)
    } else {
      batch.flush(chain: chain)
    }
    for balancer in new {
      batch.addRule(
        to: chain, balancer.matchTransport,
        [
          .load(.transport, offset: 2, count: 2), .compare(.equal, balancer.port),
          .go(to: balancer.name(.start)),
        ])
    }
    for balancer in new {
      // The error quotes a backend's reply, whose source port follows the ICMP and IP headers.
      batch.addRule(
        to: chain, isTooBig,
        [
          .load(.transport, offset: family == .v4 ? 28 : 48, count: 2),
          .compare(.equal, balancer.port),
          .limit(perSecond: Limits.Direct.packetTooBigErrorsPerSecond),
          .jump(to: balancer.name(.all)),
        ])
    }
  }

  /// Matches ICMP's "fragmentation needed" or ICMPv6's "packet too big".
  private var isTooBig: [NFTablesExpression] {
    [
      .load(.transport, after: 0), .compare(.equal, [family == .v4 ? 1 : 58]),
      .load(.transport, offset: 0, count: 2), .compare(.equal, family == .v4 ? [3, 4] : [2, 0]),
    ]
  }
}
