import ClusterHarness
import Glibc
import LinuxNetwork
import NetworkTypes

/// A test host, backed by a network namespace. Descriptors opened in `withNamespace` stay bound to
/// that namespace.
struct LabHost {
  let number: Int
  let namespace: NetworkNamespace

  /// The host's own IPv4 and IPv6 addresses.
  var addresses: [IPAddress] {
    ["10.77.0.\(number)", "fd77::\(number)"].compactMap { IPAddress($0) }
  }

  /// Runs `body` in this host's network namespace.
  func withNamespace<Result>(_ body: () throws -> Result) throws -> Result {
    try namespace.withThread { Swift.Result(catching: body) }.get()
  }

  /// Returns the current state of `eth0`.
  func interface() throws -> NetworkInterface {
    try withNamespace { try NetworkInterface.named("eth0") }
  }

  /// Runs ip(8) commands on this host.
  func ip(_ commands: String...) throws { try ip(commands) }
  func ip(_ commands: [String]) throws { try namespace.ip(commands) }

  /// Runs a shell script on this host, and returns its output. Throws if a command fails.
  @discardableResult
  func sh(_ script: String) throws -> String { try namespace.sh(script) }

  /// The host's own address in the family of `other`.
  func address(like other: IPAddress) -> IPAddress { addresses[other.family == .v4 ? 0 : 1] }

  /// Removes what dead guards have left.
  func clean(_ selection: Set<IPAddress> = []) throws -> [String] {
    try withNamespace {
      try LeftoverRemover(sparing: InterfaceAddresses(owner: nil), NFTablesSocket())
        .remove(only: selection, mayBlock: true)
    }
  }

  /// Makes this host send the address's packets to `host`, whether or not that answers ARP or NDP.
  func direct(_ address: IPAddress, to host: LabHost) throws {
    try ip("neighbour replace \(address) dev eth0 lladdr \(host.interface().hardwareAddress)")
  }

  /// Whether `address` is reachable, as shown by a refused connection to a closed port.
  func canReach(_ address: IPAddress) throws -> Bool {
    try withNamespace {
      let socket = TCPSocket(address.family)
      return !socket.connect(to: address, port: 9, within: 100) && socket.wasRefused
    }
  }

  /// Whether the address is configured on this host, tested by binding to it.
  func has(_ address: IPAddress) throws -> Bool {
    try withNamespace {
      let socket = TCPSocket(address.family)
      return socket.bind(to: address, port: 0)
    }
  }

  /// Listens on the address and port, even if the address is not configured on this host.
  func listen(on address: IPAddress, port: UInt16) throws -> TCPSocket {
    try withNamespace {
      let socket = TCPSocket(address.family)
      guard socket.bindNonLocal(to: address, port: port), socket.listen() else {
        throw NamespaceLab.SetupError(description: "cannot listen on \(address): errno \(errno)")
      }
      return socket
    }
  }

  /// Connects from this host. Returns nil on failure or timeout.
  func connect(to address: IPAddress, port: UInt16, within milliseconds: Int32) throws -> TCPSocket?
  {
    try withNamespace {
      let socket = TCPSocket(address.family)
      return socket.connect(to: address, port: port, within: milliseconds) ? socket : nil
    }
  }

  /// The MAC address for `address` in this host's neighbor cache (ip-neighbour(8)).
  func neighbor(_ address: IPAddress) throws -> HardwareAddress? {
    try namespace.ip(["neighbour show to \(address) dev eth0"])
      .split(separator: " ").lazy.compactMap { HardwareAddress(String($0)) }.first
  }

  /// Whether any host responds to an ARP or NDP probe for the address.
  func isAnswered(about address: IPAddress, within milliseconds: UInt64 = 100) throws -> Bool {
    try !responders(about: address, within: milliseconds).isEmpty
  }

  /// Probes for the address and returns the MAC addresses of the first responders.
  func responders(
    about address: IPAddress, within milliseconds: UInt64 = 100
  ) throws -> [HardwareAddress] {
    let segment = try withNamespace { try NeighborDiscoverySocket(for: address, on: interface()) }
    try segment.probe()
    var responders: [HardwareAddress] = []
    _ = try NamespaceLab.wait(upTo: milliseconds) {
      for case .claimed(let holder) in try segment.receive() { responders.append(holder) }
      return !responders.isEmpty
    }
    return responders
  }
}
