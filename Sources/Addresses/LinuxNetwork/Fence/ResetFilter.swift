import Glibc
import NetworkTypes

/// Keeps this host from resetting balanced connections between `nft flush ruleset` and the repair,
/// when their packets reach its own TCP stack (decision 85). The table is owned, so a flush skips
/// it.
///
///     chain output {
///       tcp flags == rst ip saddr . tcp sport @ports4 NOT-A-COPY drop
///       tcp flags == rst ip daddr . tcp dport . ip saddr @backends4 NOT-A-COPY drop
///     }
///
/// Only the reply to an unknown connection's ACK has no flag but RST, so refusals and aborts pass.
final class ResetFilter {
  private struct Member: Hashable {
    let set: String
    let key: [UInt8]
  }

  private static let (ports, backends) = ("ports", "backends")

  private let table: NFTable
  private var members: Set<Member> = []
  /// Cleared on Linux before 5.12. No operator can repair that, so it is no `problem`.
  private var isSupported = true
  private(set) var problem: String?

  init(of owner: GuardID) {
    // A saved ruleset that names an owned table fails to load. nft(8) lists the trailing space but
    // does not read it back, so it loads another table, which ends with its process.
    table = NFTable(family: .inet, name: "quoin_resets_\(owner.port) ")
  }

  /// A failure only sets `problem`, because the load balancers work without the filter.
  func update(to entries: [GuardRuleset.Entry], by socket: NetlinkSocket) {
    let wanted = Self.members(of: entries)
    if wanted.isEmpty { problem = nil }
    guard isSupported, wanted != members else { return }
    var batch = NFTablesBatch(table)
    if members.isEmpty { addTable(in: &batch) }
    if wanted.isEmpty {
      batch.deleteTable(isOwned: true)
    } else {
      for (set, added) in Dictionary(grouping: wanted.subtracting(members), by: \.set) {
        batch.add(added.map { .init(key: $0.key) }, to: set)
      }
      for (set, removed) in Dictionary(grouping: members.subtracting(wanted), by: \.set) {
        batch.delete(removed.map { .init(key: $0.key) }, from: set)
      }
    }
    do {
      try socket.request(batch.messages, "update its filter of resets")
      (members, problem) = (wanted, nil)
    } catch .unsupported where members.isEmpty, .refused(_, EINVAL) where members.isEmpty {
      isSupported = false
    } catch {
      problem = "may reset balanced connections when its firewall is reloaded (\(error))"
    }
  }

  private static func members(of entries: [GuardRuleset.Entry]) -> Set<Member> {
    var members: Set<Member> = []
    for entry in entries {
      let family = entry.address.family
      for rule in entry.forwarding where !rule.isUDP {
        members.insert(Member(set: family.set(ports), key: entry.address.key(port: rule.port)))
        for target in rule.targets where !rule.isDirect {
          let key = target.address.key(port: target.port) + (rule.source ?? entry.address).bytes
          members.insert(Member(set: family.set(backends), key: key))
        }
      }
    }
    return members
  }

  private func addTable(in batch: inout NFTablesBatch) {
    batch.addTable(isOwned: true)
    batch.addChain("output", at: .output, priority: -499)
    let isReset: [NFTablesExpression] = [
      .load(NFTablesExpression.MetaKey.transport), .compare(.equal, [6]),
      .load(.transport, offset: 13, count: 1), .compare(.equal, [0x04]),
    ]
    for family in IPAddress.Family.both {
      let (ports, backends) = (family.set(Self.ports), family.set(Self.backends))
      let endpoint = family.endpointType
      batch.addSet(ports, .plain, key: endpoint)
      batch.addSet(backends, .plain, key: NFTablesBatch.concatenation(endpoint, family.dataType))
      let source = NFTablesExpression.load(
        .network, offset: family == .v4 ? 12 : 8, count: family.byteCount, after: endpoint.length)
      for match in [
        family.loadEndpoint(ofSource: true) + [.member(of: ports)],
        family.loadEndpoint(ofSource: false) + [source, .member(of: backends)],
      ] {
        batch.addRule(
          to: "output", isReset, family.matchPacket, match, FenceRules.unlessReloadedRule, [.drop],
          comment: FenceRules.unlessReloadedRuleComment)
      }
    }
  }
}
