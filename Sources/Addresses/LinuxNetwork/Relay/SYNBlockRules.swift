import NetworkTypes

/// Drops other hosts' SYNs to draining addresses, before connection tracking and load balancers see
/// them. The chain exists only during a handover, so it costs other traffic nothing.
///
///     chain draining { tcp flags syn ip daddr @draining4 NOT-A-COPY drop }      # prerouting
enum SYNBlockRules {
  private static let name = "draining"

  static func add(for addresses: [IPAddress], in batch: inout NFTablesBatch) {
    let isRemoteSYN: [NFTablesExpression] = [
      .load(.inputType), .compare(.unequal, FenceRules.loopback),
      .load(.transport), .compare(.equal, [SYNFrame.tcp]),
      .load(.transport, offset: SYNFrame.flagsOffset, count: 1), .mask([SYNFrame.flags.mask]),
      .compare(.equal, [SYNFrame.flags.value]),
    ]
    batch.addChain(name, at: .prerouting, priority: -499)
    for family in IPAddress.Family.both {
      batch.addSet(family.set(name), .plain, key: family.dataType)
      batch.add(
        addresses.filter { $0.family == family }.map { .init(key: $0.bytes) }, to: family.set(name))
      batch.addRule(
        to: name, isRemoteSYN, family.loadDestination, [.member(of: family.set(name))],
        FenceRules.unlessCopied, [.drop], comment: FenceRules.unlessCopiedComment)
    }
  }

  static func delete(in batch: inout NFTablesBatch) {
    batch.delete(chain: name)
    for family in IPAddress.Family.both { batch.delete(set: family.set(name)) }
  }
}
