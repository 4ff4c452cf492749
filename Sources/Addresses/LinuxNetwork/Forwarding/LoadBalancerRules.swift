import NetworkTypes

/// The nftables rules of a load balancer. They share a table with the fence, so that no flush
/// removes only the fence. In nft(8) syntax, for TCP port 80 of 10.0.0.101:
///
///     chain screen_0a000065 {
///       tcp dport 80 ct state invalid drop
///       tcp dport != 80 ip saddr BACKEND tcp sport PORT drop     # unless established
///     }
///     chain to_backend_0a000065 {
///       tcp dport 80 dnat to jhash ip saddr . tcp sport mod 1024 seed SEED map { 0 : BACKEND, … }
///     }
///     chain set_source_0a000065 {
///       ip daddr != 10.0.0.101 ct original proto-dst 80 snat to 10.0.0.101
///     }
///
/// Connections survive a failover: the new holder hashes a client's next packet to the same backend
/// and applies the same SNAT, so the hash must never change between releases. Until that packet
/// arrives, the new holder drops the backend's packets, which its TCP stack would otherwise answer
/// with a reset. All forwarded packets arrive addressed to the service address, so the fence
/// applies to them.
struct LoadBalancerRules {
  /// Each stage has a base chain, which finds the address's own chain in a verdict map.
  private enum Stage: String, CaseIterable {
    case screen
    case toBackend = "to_backend"
    case setSource = "set_source"
  }

  /// The bits of `ct state`.
  private enum FlowState: UInt32 {
    case invalid = 1
    case established = 2
    case untracked = 64

    var match: [NFTablesExpression] { [.load(.state), .compare(.equal, ByteOrder.host(rawValue))] }
  }

  let address: IPAddress

  /// These chains switch on connection tracking, so they exist only while a load balancer does.
  static func addHooks(in batch: inout NFTablesBatch) {
    batch.addChain(Stage.screen.rawValue, at: .prerouting, priority: -150)
    batch.addChain(Stage.toBackend.rawValue, type: "nat", at: .prerouting, priority: -100)
    batch.addChain(Stage.setSource.rawValue, type: "nat", at: .postrouting, priority: 100)
    for state in [FlowState.established, .untracked] {
      batch.addRule(to: Stage.screen.rawValue, state.match, [.accept])
    }
    for family in IPAddress.Family.both {
      let loadOriginal =
        family.matchPacket + [.load(family == .v4 ? .destinationV4 : .destinationV6)]
      for stage in Stage.allCases {
        let map = family.set(stage.rawValue)
        batch.addSet(map, .verdictMap, key: family.dataType)
        batch.addRule(
          to: stage.rawValue, stage == .setSource ? loadOriginal : family.loadDestination,
          [.dispatch(by: map)])
      }
    }
  }

  static func deleteHooks(in batch: inout NFTablesBatch) {
    for stage in Stage.allCases {
      batch.delete(chain: stage.rawValue)
      for family in IPAddress.Family.both { batch.delete(set: family.set(stage.rawValue)) }
    }
  }

  /// Adds or replaces the rules. Tracked connections keep their backends.
  func set(_ forwarding: PortForwardingRule, isNew: Bool, in batch: inout NFTablesBatch) {
    for stage in Stage.allCases {
      if isNew {
        batch.addChain(chain(stage))
        batch.add([element(stage)], to: family.set(stage.rawValue))
      } else {
        batch.flush(chain: chain(stage))
      }
    }
    batch.addRule(to: chain(.screen), toPort(.equal, forwarding), FlowState.invalid.match, [.drop])
    for target in forwarding.targets {
      batch.addRule(
        to: chain(.screen), toPort(.unequal, forwarding), family.loadSource,
        [
          .compare(.equal, target.address.bytes), .load(.transport, offset: 0, count: 2),
          .compare(.equal, ByteOrder.network(target.port)), .drop,
        ])
    }
    if !forwarding.buckets.isEmpty { addBackendChoice(forwarding, in: &batch) }
    // A packet whose destination is still the service address comes from a local client on a host
    // that does not hold the address. Its source address must not change.
    batch.addRule(
      to: chain(.setSource), family.loadDestination, [.compare(.unequal, address.bytes)],
      transport(of: forwarding),
      [
        .load(.destinationPort), .compare(.equal, ByteOrder.network(forwarding.port)),
        .load(address.bytes), .translateSource(family: family.netfilterNumber),
      ])
  }

  func delete(in batch: inout NFTablesBatch) {
    for stage in Stage.allCases {
      batch.delete([element(stage)], from: family.set(stage.rawValue))
      batch.delete(chain: chain(stage))
    }
  }

  private func addBackendChoice(_ forwarding: PortForwardingRule, in batch: inout NFTablesBatch) {
    let length = family.byteCount
    let targets = forwarding.targets.map { $0.address.bytes + ByteOrder.network($0.port) + [0, 0] }
    // The values' type concatenates an address and an `inet_service` (13).
    let map = batch.addAnonymousMap(
      forwarding.buckets.map { targets[Int($0)] },
      of: (family.dataType.number << 6 | 13, length + 4))
    batch.addRule(
      to: chain(.toBackend), FenceRules.unlessCopied, toPort(.equal, forwarding), family.loadSource,
      [
        .load(.transport, offset: 0, count: 2, after: length),
        .hash(count: length + 4, modulo: PortForwardingRule.bucketCount, seed: forwarding.seed),
        .map(id: map), .translateDestination(family: family.netfilterNumber, addressLength: length),
      ], comment: FenceRules.unlessCopiedComment)
  }

  private var family: IPAddress.Family { address.family }

  private func chain(_ stage: Stage) -> String { "\(stage.rawValue)_\(address.hexadecimal)" }

  private func element(_ stage: Stage) -> NFTablesBatch.Element {
    .init(key: address.bytes, chain: chain(stage))
  }

  private func transport(of forwarding: PortForwardingRule) -> [NFTablesExpression] {
    [.load(NFTablesExpression.MetaKey.transport), .compare(.equal, [forwarding.isUDP ? 17 : 6])]
  }

  private func toPort(
    _ comparison: NFTablesExpression.Comparison, _ forwarding: PortForwardingRule
  ) -> [NFTablesExpression] {
    transport(of: forwarding) + [
      .load(.transport, offset: 2, count: 2),
      .compare(comparison, ByteOrder.network(forwarding.port)),
    ]
  }
}
