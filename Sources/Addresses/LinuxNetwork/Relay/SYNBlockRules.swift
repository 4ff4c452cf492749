import NetworkTypes

/// Drops other hosts' SYNs to draining addresses. The chains exist only during a handover, so they
/// cost other traffic nothing.
///
///     chain draining_untrack { tcp flags syn ip daddr @draining4 NOT-A-COPY notrack } # prerouting
///     chain draining { tcp flags syn ip daddr @draining4 NOT-A-COPY drop }            # input
///
/// With br_netfilter, prerouting comes before the capture, and so must not drop. It only exempts
/// the SYN from NAT, which makes those for load balancers reach input too.
enum SYNBlockRules {
  static let set = "draining"
  private static let chains:
    [(name: String, hook: NFTablesBatch.Hook, action: NFTablesExpression)] =
      [("draining_untrack", .prerouting, .untrack), ("draining", .input, .drop)]

  static func add(for addresses: [IPAddress], in batch: inout NFTablesBatch) {
    let isRemoteSYN: [NFTablesExpression] = [
      .load(.inputType), .compare(.unequal, FenceRules.loopback),
      .load(.transport), .compare(.equal, [SYNFrame.tcp]),
      .load(.transport, offset: SYNFrame.flagsOffset, count: 1), .mask([SYNFrame.flags.mask]),
      .compare(.equal, [SYNFrame.flags.value]),
    ]
    for chain in chains { batch.addChain(chain.name, at: chain.hook, priority: -499) }
    for family in IPAddress.Family.both {
      batch.addSet(family.set(set), .plain, key: family.dataType)
      batch.add(
        addresses.filter { $0.family == family }.map { .init(key: $0.bytes) }, to: family.set(set))
      for chain in chains {
        batch.addRule(
          to: chain.name, isRemoteSYN, family.loadDestination, [.member(of: family.set(set))],
          FenceRules.unlessReloadedRule, [chain.action],
          comment: FenceRules.unlessReloadedRuleComment)
      }
    }
  }

  static func delete(in batch: inout NFTablesBatch) {
    for chain in chains { batch.delete(chain: chain.name) }
    for family in IPAddress.Family.both { batch.delete(set: family.set(set)) }
  }
}
