import Determinism
import NetworkTypes
import ProcessSupport

@testable import LinuxNetwork

/// A guard with one VIP, behind a fence that is initially closed. Releasing the object leaves
/// everything in the kernel, as killing a guard does.
final class VIPHolder {
  let address: IPAddress
  let interface: (index: Int32, name: String)
  let socket: NFTablesSocket
  let ruleset: GuardRuleset
  let addresses: InterfaceAddresses

  /// Installs the light fence, without the address.
  init(standbyFor address: IPAddress, on host: LabHost) throws {
    let socket = NFTablesSocket()
    let ruleset = try host.withNamespace { try GuardRuleset(socket) }
    (self.address, self.socket, self.ruleset) = (address, socket, ruleset)
    interface = (try host.interface().index, "eth0")
    addresses = try host.withNamespace { try InterfaceAddresses(owner: ruleset.id) }
    try install(full: false)
  }

  /// Installs the full fence and adds the address.
  convenience init(_ address: IPAddress, on host: LabHost) throws {
    try self.init(standbyFor: address, on: host)
    try install()
    try renew(seconds: 60)
  }

  /// Opens the address, and balances its port 80 between ports 8080 and 8081 of `backend`.
  convenience init(balancing address: IPAddress, on host: LabHost, to backend: LabHost) throws {
    try self.init(address, on: host)
    try host.sh(Self.enableForwarding)
    try install(forwarding: Self.forwarding(to: backend.address(like: address)))
    try open()
  }

  static let enableForwarding = """
    cd /proc/sys/net; echo 1 | tee ipv4/ip_forward ipv6/conf/all/forwarding
    """

  static func forwarding(
    to backend: IPAddress, ports: [UInt16] = [8080, 8081], isUDP: Bool = false
  ) -> PortForwardingRule {
    PortForwardingRule(
      port: 80, isUDP: isUDP, seed: 29, targets: ports.map { .init(backend, port: $0) },
      buckets: (0..<PortForwardingRule.bucketCount).map { UInt8($0 % ports.count) })
  }

  func install(full: Bool = true, forwarding: PortForwardingRule? = nil, replacing: Bool = false)
    throws
  {
    try ruleset.install(
      [.init(address, isFullFence: full, forwarding: forwarding.map { [$0] } ?? [])],
      replacing: replacing)
  }

  /// Opens the fence for the rest of the test. It retries, because a slow call opens nothing.
  func open() throws {
    _ = try NamespaceLab.require(
      NamespaceLab.wait(upTo: 3000) { try open(until: BootClock.now() + .seconds(50)) })
  }

  func open(until deadline: Instant) throws -> Bool {
    try ruleset.open([(address, deadline)]).isEmpty
  }

  /// Renews the first lease without checking the clock afterwards, like a guard that then freezes.
  func send(_ deadlines: FenceDeadlines) throws {
    let rules = FenceRules(of: ruleset.id)
    var batch = NFTablesBatch(rules.inet)
    rules.setLease(1, to: deadlines, isNew: false, in: &batch)
    rules.setRenewals([], deleting: nil, in: &batch)
    try socket.opened().request(batch.messages, "renew")
  }

  func close() throws { try ruleset.close([address]) }
  func renew(seconds: UInt32) throws { try addresses.add(address, to: interface, seconds: seconds) }
  func remove() throws { try addresses.remove(address, from: interface.index) }
}
