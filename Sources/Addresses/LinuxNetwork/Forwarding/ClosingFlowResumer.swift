import Glibc
import NetworkTypes

/// Resumes the connections whose first packet after a takeover is a FIN or RST. Connection tracking
/// picks up neither, so the rules record the connection in a set and drop the packet.
///
/// Once the entry exists, the retransmitted FIN passes. A RST is never retransmitted, so the
/// backend gets a tickle ACK in the client's name, and the client answers its reply with a new RST.
final class ClosingFlowResumer {
  /// The raw values are the TCP flags.
  enum Flag: UInt8, CaseIterable {
    case fin = 1
    case rst = 4

    /// A key is the client's address and port, then the service's.
    func set(_ family: IPAddress.Family) -> String { family.set("unknown_\(self)") }
  }

  private let ruleset: GuardRuleset
  private let restorer: NATFlowRestorer
  private let listing = NetlinkListing("list closing connections")
  /// The nftables sets that remain to be read in this pass. The last is being read.
  private var sets: [(flag: Flag, family: IPAddress.Family)] = []
  private var keys: [[UInt8]] = []

  init(_ ruleset: GuardRuleset, _ socket: NFTablesSocket) {
    (self.ruleset, restorer) = (ruleset, NATFlowRestorer(ruleset, socket))
  }

  /// Does a bounded amount of work, and returns whether that completes a pass over the sets.
  func step() throws(NetworkError) -> Bool {
    if sets.isEmpty { sets = IPAddress.Family.both.flatMap { [(.fin, $0), (.rst, $0)] } }
    while let (flag, family) = sets.last {
      if keys.isEmpty { try readKeys(of: flag.set(family)) }
      let slice = Array(keys.suffix(Limits.flowChangesPerStep))
      keys.removeLast(slice.count)
      if keys.isEmpty, !listing.isActive { sets.removeLast() }
      var resumed: [Flow] = []
      for key in slice { if let flow = try resume(key, family) { resumed.append(flow) } }
      if flag == .rst { try TCPConnections.tickle(resumed) }
      if !slice.isEmpty { break }
    }
    return sets.isEmpty
  }

  private func readKeys(of set: String) throws(NetworkError) {
    do throws(NetworkError) {
      if !listing.isActive { try listing.start(ruleset.rules.inet.query(.elements, set: set)) }
      keys = try listing.next().flatMap { NFTablesAttributes($0).list(3) }
        .map { Array($0.data(1) ?? []) }
    } catch .refused(_, ENOENT) {
      // The set was deleted with the last load balancer.
    }
  }

  /// Returns the connection, from the client's side, if it was not yet tracked.
  private func resume(_ key: [UInt8], _ family: IPAddress.Family) throws(NetworkError) -> Flow? {
    guard let client = family.endpoint(key[...]),
      let service = family.endpoint(key.dropFirst(family.endpointType.length))
    else { return nil }
    let listener = ListenerPort(service.port, isUDP: false)
    guard let balancer = ruleset.balancers[.init(address: service.address, listener: listener)],
      !ruleset.isClosed(service.address),
      let backend = BucketHash.target(of: client.address, port: client.port, in: balancer.rule)
    else { return nil }
    let flow = FlowOverride(
      listener, client: client.address, clientPort: client.port, backend: backend,
      sourcePort: client.port)
    guard try restorer.create(flow, of: balancer, seconds: Limits.resumedFlowSeconds) else {
      return nil
    }
    return Flow(
      local: client.address, localPort: client.port, remote: service.address,
      remotePort: service.port)
  }
}
