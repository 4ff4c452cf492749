import Glibc
import NetworkTypes

/// Looks up the interfaces through which a service's packets would pass.
final class PacketPathResolver {
  private var socket: NetlinkSocket?
  /// By interface index and by name. Cached, because many backends share an interface.
  private var interfaces: [[UInt8]: HypotheticalPacket.Interface] = [:]

  func invalidate() { interfaces = [:] }

  /// Nil if there is no route to the backend, which is not a firewall's doing.
  func firstPacket(
    of traffic: ServiceTraffic, to backend: PortForwardingRule.Target?
  ) throws(NetworkError) -> HypotheticalPacket? {
    var endpoint: HypotheticalPacket.Endpoint?
    if let backend {
      guard let route = try get(RTNetlinkMessages.route(to: backend.address)),
        let index = route.attributes(after: 12)[payload: 4]  // RTA_OIF
      else { return nil }
      let output = RTNetlinkMessages.isLocal(route) ? nil : try interface(index: index)
      endpoint = .init(backend.address, port: backend.port, via: output)
    }
    return HypotheticalPacket(
      family: traffic.address.family == .v4 ? .ip : .ip6, isUDP: traffic.isUDP,
      clientInterface: try interface(name: traffic.interface),
      service: .init(traffic.address, port: traffic.port, via: nil), backend: endpoint,
      translatedSource: endpoint?.interface == nil ? nil : UInt128(leading: traffic.source.bytes),
      isDirect: traffic.isDirect)
  }

  private func interface(
    index: ArraySlice<UInt8> = [0, 0, 0, 0], name: String? = nil
  ) throws(NetworkError) -> HypotheticalPacket.Interface {
    let key = Array(index) + (name ?? "").utf8
    if let cached = interfaces[key] { return cached }
    // RTM_GETLINK with a `struct ifinfomsg`.
    var query = NetlinkMessage(18, [], header: [0, 0, 0, 0] + index + ByteOrder.host(UInt64(0)))
    if let name { query.attribute(3, name) }  // IFLA_IFNAME
    let link = try get(query)
    let attributes = link?.attributes(after: 16) ?? []
    var interface = HypotheticalPacket.Interface()
    // For a member of a VRF (IFLA_MASTER), some hooks see the VRF device instead.
    if let link, let name = attributes[payload: 3], attributes[payload: 10] == nil {
      interface.index = PartialBits(UInt128(leading: link.payload.dropFirst(4).prefix(4)))
      interface.name = PartialBits(UInt128(leading: name))
    }
    interfaces[key] = interface
    return interface
  }

  /// Nil if the route or interface does not exist.
  private func get(_ query: NetlinkMessage) throws(NetworkError) -> NetlinkReply? {
    if socket == nil { socket = try NetlinkSocket(.route) }
    do {
      return try socket?.get(query, "look up the path of forwarded packets")
    } catch .refused(_, ENODEV), .refused(_, ENETUNREACH), .refused(_, EHOSTUNREACH) {
      return nil
    } catch .refused(_, EINVAL), .notPermitted {
      // These are the results for routes of type blackhole and prohibit.
      return nil
    }
  }
}
