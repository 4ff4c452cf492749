internal import BinaryCodec
package import Determinism
package import NetworkTypes

/// The settings of a service address that its encoding omits while they have their defaults.
package struct ServiceAddressOptions: Hashable, Sendable {
  /// Whether a failure of the hook program marks the node as unhealthy for this address. This
  /// applies to the hook's `claim` action (run on acquiring the address) and its periodic `verify`
  /// action.
  package var hookFailureCounts = false
  /// The maximum run time of the hook program. If nil, `defaultHookTimeout` applies.
  package var hookTimeout: TimeSpan?
  /// How often the node that holds the address runs the hook program with `verify`. Nil disables
  /// verification.
  package var verifyInterval: TimeSpan?
  package var unit: ManagedSystemdUnit?
  /// Additional IP addresses that a node acquires and releases together with the primary service
  /// address.
  package var group: [IPAddress] = []
  /// The address's load balancers, each on a different port or protocol.
  package var balancers: [LoadBalancerConfig] = []
  /// A floating address on the backends' network, which the load balancers use as their source. It
  /// counts toward `maxGroupedAddresses`.
  package var source: IPAddress?
  /// How long after its start a unit may fail its network check, unless it has passed once. If nil,
  /// `defaultStartGrace` applies.
  package var startGrace: TimeSpan?
  /// Whether other members probe the address.
  package var isProbed = true
  /// The probes of the checks after the first.
  package var extraProbes: [HealthCheck.Probe] = []
  /// Whether the hosts keep the address available without a quorum.
  package var isQuorumOptional = false

  package static let defaultStartGrace = TimeSpan.seconds(30)
  package static let defaultHookTimeout = TimeSpan.seconds(10)
  package static var maxGroupedAddresses: Int { Limits.groupedAddresses }
  package static var maxExtraProbes: Int { Limits.checks - 1 }

  package init() {}
}

/// A systemd unit that runs only on the node that holds its service address.
package struct ManagedSystemdUnit: Hashable, Sendable {
  package let name: String
  /// The systemd unit is killed if it is still running this many seconds after the address
  /// assignment ends.
  package let stopSeconds: UInt8

  package init(_ name: String, stopSeconds: UInt8) {
    self.name = name
    self.stopSeconds = stopSeconds
  }

  package var stopTimeout: TimeSpan { .seconds(UInt64(stopSeconds)) }

  /// Returns the unit name with its `.service` suffix, or nil if `text` is not a valid name.
  package static func fullName(_ text: String) -> String? {
    let name = text.hasSuffix(".service") ? text : text + ".service"
    let plain = String(name.map { $0 == "@" ? "_" : $0 })
    return ServiceAddress.isName(plain) && !name.hasPrefix("-") ? name : nil
  }
}

extension ServiceAddressOptions {
  /// A flag bit in the first byte, which is set if `startGrace` follows.
  private static let hasStartGrace: UInt8 = 0x80
  /// A flag bit that is set if the load balancers have the format of feature level 5.
  private static let hasBalancerList: UInt8 = 0x40

  /// A flag bit that is set if the settings of feature level 6 come last.
  private static let hasLevel6Settings: UInt8 = 0x20
  /// A flag bit that is set if `extraProbes` follow, which need feature level 7.
  private static let hasExtraProbes: UInt8 = 0x10
  private static let needsNoQuorum: UInt8 = 0x08

  private var hasLevel6Settings: Bool {
    !isProbed || balancers.contains(where: \.resetsConnections)
  }

  package var needsLevel6: Bool {
    hasLevel6Settings || group.count + (source == nil ? 0 : 1) > Limits.groupedAddressesAtLevel5
      || balancers.contains { $0.backends.contains(where: \.needsLevel6) }
  }

  private var needsBalancerList: Bool {
    source != nil || balancers.count > 1 || balancers.contains(where: \.needsLevel5)
  }

  package var needsLevel5: Bool { startGrace != nil || needsBalancerList }

  var encodedSize: Int {
    max(256, balancers.reduce(0) { $0 + 256 + 32 * $1.backends.count })
  }

  func write(to writer: inout ByteWriter) {
    let isList = needsBalancerList
    var flags: UInt8 = hookFailureCounts ? 1 : 0
    if startGrace != nil { flags |= Self.hasStartGrace }
    if isList { flags |= Self.hasBalancerList }
    if hasLevel6Settings { flags |= Self.hasLevel6Settings }
    if !extraProbes.isEmpty { flags |= Self.hasExtraProbes }
    if isQuorumOptional { flags |= Self.needsNoQuorum }
    writer.write(flags)
    if !extraProbes.isEmpty { writer.write(UInt32(extraProbes.count)) }
    for probe in extraProbes { probe.write(to: &writer) }
    defer {
      for flag in hasLevel6Settings ? [isProbed] + balancers.map(\.resetsConnections) : [] {
        writer.write(flag)
      }
    }
    if let startGrace { writer.write(startGrace.nanoseconds) }
    for span in [hookTimeout, verifyInterval] {
      writer.write(optional: span) { $0.write($1.nanoseconds) }
    }
    writer.write(optional: unit) {
      $0.write(text: $1.name)
      $0.write($1.stopSeconds)
    }
    writer.write(UInt32(group.count))
    for address in group { address.write(to: &writer) }
    guard isList else {
      return writer.write(optional: balancers.first) { $1.write(to: &$0, atLevel5: false) }
    }
    writer.write(optional: source) { $1.write(to: &$0) }
    writer.write(UInt32(balancers.count))
    for balancer in balancers { balancer.write(to: &writer, atLevel5: true) }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let flags = try reader.readUInt8()
    let known =
      Self.hasStartGrace | Self.hasBalancerList | Self.hasLevel6Settings | Self.hasExtraProbes
      | Self.needsNoQuorum
    guard flags & ~known <= 1 else { throw .unknown("flag", value: UInt64(flags)) }
    if flags & Self.hasExtraProbes != 0 {
      for _ in 0..<(try reader.readCount(limit: Self.maxExtraProbes)) {
        extraProbes.append(try HealthCheck.Probe(from: &reader))
      }
      // An empty list would pass the level check, although older nodes reject the flag.
      guard !extraProbes.isEmpty else { throw .unknown("flag", value: UInt64(flags)) }
    }
    (hookFailureCounts, isQuorumOptional) = (flags & 1 != 0, flags & Self.needsNoQuorum != 0)
    if flags & Self.hasStartGrace != 0 {
      startGrace = TimeSpan(nanoseconds: try reader.readUInt64())
    }
    hookTimeout = try reader.readBool() ? TimeSpan(nanoseconds: try reader.readUInt64()) : nil
    verifyInterval = try reader.readBool() ? TimeSpan(nanoseconds: try reader.readUInt64()) : nil
    if let name = try reader.readOptionalText() {
      unit = ManagedSystemdUnit(name, stopSeconds: try reader.readUInt8())
    }
    for _ in 0..<(try reader.readCount(limit: Limits.groupedAddresses)) {
      group.append(try IPAddress(from: &reader))
    }
    try readBalancers(from: &reader, flags: flags)
    guard flags & Self.hasLevel6Settings != 0 else { return }
    isProbed = try reader.readBool()
    for index in balancers.indices { balancers[index].resetsConnections = try reader.readBool() }
    guard hasLevel6Settings else { throw .unknown("flag", value: UInt64(flags)) }
  }

  private mutating func readBalancers(from reader: inout ByteReader, flags: UInt8)
    throws(BinaryDecodingError)
  {
    guard flags & Self.hasBalancerList != 0 else {
      if try reader.readBool() {
        balancers = [try LoadBalancerConfig(from: &reader, atLevel5: false)]
      }
      return
    }
    source = try reader.readBool() ? try IPAddress(from: &reader) : nil
    for _ in 0..<(try reader.readCount(limit: PortForwardingRule.maxPerAddress)) {
      balancers.append(try LoadBalancerConfig(from: &reader, atLevel5: true))
    }
    // Reject the flag if no setting needs it: this node would accept such a command below feature
    // level 5 while older nodes reject it, and the replicas would diverge.
    guard needsBalancerList else { throw .unknown("flag", value: UInt64(flags)) }
    guard source == nil || group.count < Limits.groupedAddresses else {
      throw .tooLong(length: group.count + 1, limit: Limits.groupedAddresses)
    }
  }
}
