internal import LinuxNetwork
internal import NetworkTypes

/// Finds out with ARP or NDP whether another host uses an address. Needs `CAP_NET_RAW`.
enum AddressConflictProbe {
  /// Returns nil if no host responds, or if the address is in none of this host's subnets.
  static func owner(of address: IPAddress) async throws -> HardwareAddress? {
    guard let name = HostInterface.reaching(address) else { return nil }
    let interface = try NetworkInterface.named(name)
    let segments = try NetworkSegments()
    try segments.listen(for: [AddressOnInterface(address, on: interface.index)])
    try segments.probe(address, from: interface.hardwareAddress, on: interface.index)
    try await Task.sleep(for: Limits.conflictProbe)
    let frames = try segments.receive()
    return (frames.answers + frames.claims).first { $0.by != interface.hardwareAddress }?.by
  }
}
