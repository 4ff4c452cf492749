package import NetworkTypes

/// Chooses a connection's bucket, identically in the kernel and in this process. Connections
/// survive a failover because every host agrees on it, so it must never change between releases.
enum BucketHash {
  /// Loads the packet's bucket: `jhash ip saddr . th sport mod 1024 seed SEED`, without the port
  /// for client affinity. The rule must already have matched the family and the protocol.
  static func load(for rule: PortForwardingRule, _ family: IPAddress.Family) -> [NFTablesExpression]
  {
    let length = family.byteCount
    let port: [NFTablesExpression] =
      rule.hasClientAffinity ? [] : [.load(.transport, offset: 0, count: 2, after: length)]
    let count = length + 4 * port.count
    return [.load(.network, offset: family == .v4 ? 12 : 8, count: length)] + port
      + [.hash(count: count, modulo: PortForwardingRule.bucketCount, seed: rule.seed)]
  }

  /// The backend that the rule gives a new connection, or nil if it rejects them.
  static func target(of client: IPAddress, port: UInt16, in rule: PortForwardingRule)
    -> PortForwardingRule.Target?
  {
    guard !rule.buckets.isEmpty else { return nil }
    let key = rule.hasClientAffinity ? client.bytes : client.key(port: port)
    let bucket = (UInt64(jenkins(key, seed: rule.seed)) * UInt64(rule.buckets.count)) >> 32
    return rule.targets[Int(rule.buckets[Int(bucket)])]
  }

  /// jhash() of linux/jhash.h, for a key of whole 32-bit words on a little-endian host.
  private static func jenkins(_ key: [UInt8], seed: UInt32) -> UInt32 {
    func word(_ offset: Int) -> UInt32 { ByteOrder.host(key[...], at: offset) ?? 0 }
    func rotated(_ value: UInt32, _ bits: UInt32) -> UInt32 { value << bits | value >> (32 - bits) }
    var a = 0xdead_beef &+ UInt32(key.count) &+ seed
    var (b, c) = (a, a)
    for offset in stride(from: 0, to: key.count, by: 12) {
      if offset > 0 {
        for bits in mixRotations { (a, b, c) = (b, c &+ b, (a &- c) ^ rotated(c, bits)) }
      }
      (a, b, c) = (a &+ word(offset), b &+ word(offset + 4), c &+ word(offset + 8))
    }
    for bits in finalRotations { (a, b, c) = (b, (c ^ b) &- rotated(b, bits), a) }
    return b
  }

  private static let mixRotations: [UInt32] = [4, 6, 8, 16, 19, 4]
  private static let finalRotations: [UInt32] = [14, 11, 25, 16, 4, 14, 24]
}

extension PortForwardingRule {
  /// The local address from which this host reaches `address`, and a few random ports from which
  /// the rule leads to `target`. Any port serves if there is no target, or none leads to it.
  package func client(of address: IPAddress, reaching target: Target?, ports: Range<Int>)
    -> (address: IPAddress, ports: [Int])?
  {
    // Attribute 7 is RTA_PREFSRC.
    guard let route = try? InterfaceAddresses(owner: nil).route(to: address),
      let local = route.attributes(after: 12)[payload: 7].flatMap(IPAddress.init(bytes:))
    else { return nil }
    var matching: [Int] = []
    let start = Int.random(in: ports)
    for port in [start..<ports.upperBound, ports.lowerBound..<start].joined() {
      guard target == nil || BucketHash.target(of: local, port: UInt16(port), in: self) == target
      else { continue }
      matching.append(port)
      if matching.count == Limits.probePorts { break }
    }
    return (local, matching.isEmpty ? [start] : matching)
  }
}
