import Glibc
package import NetworkTypes

/// Creates the connection tracking entries of a previous holder's flows, with both translations.
/// Either side may then send first, and no other flow can take the source port.
package struct NATFlowRestorer {
  private let ruleset: GuardRuleset
  private let socket: NFTablesSocket

  package init(_ ruleset: GuardRuleset, _ socket: NFTablesSocket) {
    (self.ruleset, self.socket) = (ruleset, socket)
  }

  /// Skips flows that have no load balancer in NAT mode, or that collide with a tracked one.
  package func restore(_ flows: [FlowOverride], of address: IPAddress) throws(NetworkError) {
    for flow in flows {
      guard let balancer = ruleset.balancers[.init(address: address, listener: flow.listener)],
        flow.client.family == address.family, flow.backend.address.family == address.family
      else { continue }
      if balancer.evicts(flow.backend) { continue }
      let seconds = flow.listener.isUDP ? Limits.restoredUDPSeconds : Limits.restoredTCPSeconds
      _ = try create(flow, of: balancer, seconds: seconds)
    }
  }

  /// IPCTNL_MSG_CT_NEW. Returns false if either direction's tuple is in use.
  /// - Parameter seconds: the entry's lifetime if no packet arrives.
  func create(_ flow: FlowOverride, of balancer: LoadBalancerRules, seconds: UInt32)
    throws(NetworkError) -> Bool
  {
    let client = TrackedFlow.Endpoint(flow.client, port: flow.clientPort)
    let service = TrackedFlow.Endpoint(balancer.address, port: flow.listener.port)
    var message = NetlinkMessage(
      1 << 8, [.create, .exclusive, .acknowledge],
      header: [balancer.address.family.netfilterNumber, 0, 0, 0])
    // The kernel applies CTA_NAT_DST (13) and CTA_NAT_SRC (6) to the reply tuple.
    message.nest(1) { Self.writeTuple(client, service, isUDP: flow.listener.isUDP, into: &$0) }
    message.nest(2) { Self.writeTuple(service, client, isUDP: flow.listener.isUDP, into: &$0) }
    message.nest(13) { Self.writeRange(flow.backend, into: &$0) }
    message.nest(6) { Self.writeRange(.init(balancer.source, port: flow.sourcePort), into: &$0) }
    message.attribute(3, ByteOrder.network(UInt32(0xe)))  // IPS_SEEN_REPLY, _ASSURED, _CONFIRMED
    message.attribute(7, ByteOrder.network(seconds))
    if !flow.listener.isUDP {
      message.nest(4) {
        $0.nest(1) { tcp in
          tcp.attribute(1, [3])  // TCP_CONNTRACK_ESTABLISHED
          // The windows are unknown: IP_CT_TCP_FLAG_BE_LIBERAL and its mask, in both directions.
          tcp.attribute(4, [8, 8])
          tcp.attribute(5, [8, 8])
        }
      }
    }
    do {
      try socket.opened().request([message], "restore a tracked connection")
      return true
    } catch .refused(_, EEXIST) {
      return false
    }
  }

  private static func writeTuple(
    _ source: TrackedFlow.Endpoint, _ destination: TrackedFlow.Endpoint, isUDP: Bool,
    into message: inout NetlinkMessage
  ) {
    let type: UInt16 = source.address.family == .v4 ? 1 : 3  // CTA_IP_V4_SRC, CTA_IP_V6_SRC
    message.nest(1) {
      $0.attribute(type, source.address.bytes)
      $0.attribute(type + 1, destination.address.bytes)
    }
    message.nest(2) {
      $0.attribute(1, [isUDP ? 17 : 6])
      $0.attribute(2, ByteOrder.network(source.port))
      $0.attribute(3, ByteOrder.network(destination.port))
    }
  }

  /// The minimum address and port of a NAT range, which are also the default maximum.
  private static func writeRange(_ only: TrackedFlow.Endpoint, into message: inout NetlinkMessage) {
    message.attribute(only.address.family == .v4 ? 1 : 4, only.address.bytes)
    message.nest(3) { $0.attribute(1, ByteOrder.network(only.port)) }
  }
}
