internal import AdminSupport
internal import KeyValueClient
internal import NetworkTypes

/// A Quoin node that responds at the virtual IP (VIP) of a cluster that is about to be created.
///
/// Both clusters would compete for the VIP. The new one wins at the other's next failover, and
/// then serves the clients an empty store.
struct VIPOccupant: Equatable, Sendable {
  let endpoint: Endpoint
  let requiresTLS: Bool

  /// The endpoints to probe: the VIPs at the ports that a cluster there is likely to use.
  static func candidates(at vips: [HostPort], clientPort: UInt16) -> [Endpoint] {
    var seen: Set<Endpoint> = []
    return vips.flatMap { vip in
      [vip.port, clientPort, Limits.standardPorts.client].map { Endpoint(host: vip.host, port: $0) }
    }.filter { seen.insert($0).inserted }
  }

  /// Probes repeatedly for `window`, because nobody holds a VIP during a failover.
  /// - Parameter probe: returns the occupant of one endpoint, if any.
  static func find(
    at endpoints: [Endpoint], for window: Duration = Limits.vipOccupancyWindow,
    probe: @escaping @Sendable (Endpoint) async -> VIPOccupant? = VIPOccupant.probe
  ) async -> VIPOccupant? {
    let end = ContinuousClock.now + window
    return await withTaskGroup(of: VIPOccupant?.self) { group in
      defer { group.cancelAll() }
      for endpoint in endpoints {
        group.addTask {
          repeat {
            if let found = await probe(endpoint) { return found }
            try? await Task.sleep(for: Limits.vipOccupancyInterval)
          } while ContinuousClock.now < end && !Task.isCancelled
          return nil
        }
      }
      for await case let found? in group { return found }
      return nil
    }
  }

  private static func probe(_ endpoint: Endpoint) async -> VIPOccupant? {
    // A new dialer has no certificates or credentials, which an unknown host must not receive.
    await Dialer().client(endpoint, within: Limits.vipOccupancyTimeout).detectNode(at: endpoint)
      .map { VIPOccupant(endpoint: endpoint, requiresTLS: $0 == .tlsRequired) }
  }

  var problem: String {
    "a Quoin node already responds at the VIP \(endpoint), and a second cluster would take the "
      + "VIP from it at its next failover"
  }

  /// How the machine with these addresses joins the occupant's cluster.
  func joinAdvice(client: HostPort, peer: HostPort) -> String {
    var flags = "--host \(client.host)"
    if client.port != Limits.standardPorts.client { flags += " --client-port \(client.port)" }
    if peer.port != Limits.standardPorts.peer { flags += " --peer-port \(peer.port)" }
    guard requiresTLS else { return "run kvctl setup --join \(endpoint) \(flags)" }
    return "run kvctl member token on a member (with --node ID if this machine replaces one), "
      + "then kvctl setup --join TOKEN \(flags)"
  }
}
