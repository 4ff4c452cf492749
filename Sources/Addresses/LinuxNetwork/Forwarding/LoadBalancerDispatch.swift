import NetworkTypes

/// The nftables rules that lead a packet to its `LoadBalancerRules`. Each stage has a base chain,
/// which finds the address's chain in a verdict map. That chain selects by protocol and port.
enum LoadBalancerDispatch {
  enum Stage: String, CaseIterable {
    /// Sees the packets that belong to no established connection.
    case screen
    case toBackend = "to_backend"
    case account
    case setSource = "set_source"

    var isAfterDNAT: Bool { self == .account || self == .setSource }
  }

  private static let probes = "untrack_probes"
  /// The replies of a backend on this host do not pass the prerouting hook.
  private static let localReplies = "account_local"
  /// The first NAT rule that matches wins, so these precede Docker's, kube-proxy's and
  /// masquerading. The kernel rejects a priority of -200 or less.
  private static let natPriority: Int32 = -190

  /// The connections whose SYN went to a backend that is down, or came from a privileged port. A
  /// key is the client's address and port, then the backend's.
  static let (retried, privileged) = ("retried", "privileged")

  /// These chains switch on connection tracking, so they exist only while a load balancer does.
  static func addHooks(in batch: inout NFTablesBatch) {
    batch.addChain(Stage.screen.rawValue, at: .prerouting, priority: -150)
    batch.addChain(Stage.toBackend.rawValue, type: "nat", at: .prerouting, priority: natPriority)
    batch.addChain(Stage.account.rawValue, at: .prerouting, priority: -90)
    batch.addChain(localReplies, at: .output, priority: -90)
    batch.addChain(Stage.setSource.rawValue, type: "nat", at: .postrouting, priority: natPriority)
    addProbeExemption(in: &batch)
    for state in [NFTablesExpression.FlowState.established, .untracked] {
      batch.addRule(to: Stage.screen.rawValue, state.match, [.accept])
    }
    for family in IPAddress.Family.both {
      let key = (
        family.endpointType.number << 12 | family.endpointType.number,
        family.endpointType.length * 2
      )
      for flag in ClosingFlowResumer.Flag.allCases {
        batch.addPacketSet(
          flag.set(family), key: key, size: Limits.closingFlows,
          milliseconds: Limits.closingFlowMilliseconds)
      }
      for set in [retried, privileged] {
        batch.addPacketSet(
          family.set(set), key: key, size: Limits.retriedFlows,
          milliseconds: Limits.retriedFlowMilliseconds)
      }
      let loadOriginal =
        family.matchPacket + [.load(family == .v4 ? .destinationV4 : .destinationV6)]
      for stage in Stage.allCases {
        let map = family.set(stage.rawValue)
        batch.addSet(map, .verdictMap, key: family.dataType)
        batch.addRule(
          to: stage.rawValue, stage.isAfterDNAT ? loadOriginal : family.loadDestination,
          [.dispatch(by: map)])
      }
      batch.addRule(
        to: localReplies, [.load(.direction), .compare(.equal, [1])], loadOriginal,
        [.dispatch(by: family.set(Stage.account.rawValue))])
    }
  }

  /// A tracked packet of `RestoredFlowProber` would collide with its flow, and get another port.
  /// Its sequence and acknowledgment numbers are zero.
  private static func addProbeExemption(in batch: inout NFTablesBatch) {
    batch.addChain(probes, at: .output, priority: -300)
    let isTickle: [NFTablesExpression] = [
      .load(NFTablesExpression.MetaKey.transport), .compare(.equal, [6]),
      .load(.transport, offset: 4, count: 4), .compare(.equal, [0, 0, 0, 0]),
      .load(.transport, offset: 8, count: 4), .compare(.equal, [0, 0, 0, 0]),
    ]
    for family in IPAddress.Family.both {
      batch.addRule(
        to: probes, isTickle, family.loadSource,
        [.member(of: family.set(FenceRules.full)), .untrack])
    }
  }

  static func deleteHooks(in batch: inout NFTablesBatch) {
    for chain in [probes, localReplies] { batch.delete(chain: chain) }
    for stage in Stage.allCases {
      batch.delete(chain: stage.rawValue)
      for family in IPAddress.Family.both { batch.delete(set: family.set(stage.rawValue)) }
    }
    for family in IPAddress.Family.both {
      for flag in ClosingFlowResumer.Flag.allCases { batch.delete(set: flag.set(family)) }
      for set in [retried, privileged] { batch.delete(set: family.set(set)) }
    }
  }

  /// Rewrites an address's chains.
  /// - Parameter balancers: all that have it as their service address or source address.
  static func update(
    _ address: IPAddress, to balancers: [LoadBalancerRules], isNew: Bool,
    in batch: inout NFTablesBatch
  ) {
    for stage in Stage.allCases {
      let chain = "\(stage.rawValue)_\(address.hexadecimal)"
      let element = NFTablesBatch.Element(key: address.bytes, chain: chain)
      if balancers.isEmpty {
        batch.delete([element], from: address.family.set(stage.rawValue))
        batch.delete(chain: chain)
      } else if isNew {
        batch.addChain(chain)
        batch.add([element], to: address.family.set(stage.rawValue))
      } else {
        batch.flush(chain: chain)
      }
      for balancer in balancers where balancer.address == address {
        batch.addRule(
          to: chain, balancer.matchProtocol,
          [
            stage.isAfterDNAT ? .load(.destinationPort) : .load(.transport, offset: 2, count: 2),
            .compare(.equal, ByteOrder.network(balancer.rule.port)), .go(to: balancer.chain(stage)),
          ])
      }
      // Until the client's next packet, a new holder does not know a connection. Its TCP stack
      // would answer the backend's packets with a reset.
      for balancer in balancers where stage == .screen && balancer.source == address {
        batch.addRule(to: chain, balancer.match(.fromBackend), [.drop])
      }
    }
  }
}
