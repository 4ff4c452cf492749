internal import BinaryCodec
package import Determinism
package import NetworkTypes

/// The settings of a service address that require feature level 4 or later.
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
  package var balancer: LoadBalancerConfig?
  /// How long after its start a unit may fail its network check, unless it has passed once. If nil,
  /// `defaultStartGrace` applies. Requires feature level 5.
  package var startGrace: TimeSpan?

  package static let defaultStartGrace = TimeSpan.seconds(30)
  package static let defaultHookTimeout = TimeSpan.seconds(10)
  package static var maxGroupedAddresses: Int { Limits.groupedAddresses }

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

/// Settings for load balancing one port of a service address across backends. The kernel of the
/// node that holds the address forwards the traffic.
package struct LoadBalancerConfig: Hashable, Sendable {
  /// A backend server. Its text form is `10.0.0.5:8080`, or `10.0.0.5:8080=3` with a weight.
  package struct Backend: Hashable, Sendable, CustomStringConvertible {
    package let address: IPAddress
    package let port: UInt16
    /// A weight of 0 drains the backend: it keeps its connections and gets no new ones.
    package var weight: UInt8 = 1

    package init?(_ text: some StringProtocol) {
      let parts = text.split(separator: "=", omittingEmptySubsequences: false)
      guard parts.count <= 2, let hostPort = HostPort(Substring(parts[0])),
        let address = IPAddress(hostPort.host), let weight = parts.count == 2 ? UInt8(parts[1]) : 1,
        weight <= Limits.backendWeight
      else { return nil }
      (self.address, port, self.weight) = (address, hostPort.port, weight)
    }

    package var endpoint: String { "\(HostPort(host: "\(address)", port: port))" }
    package var description: String { endpoint + (weight == 1 ? "" : "=\(weight)") }
  }

  package let port: UInt16
  package let isUDP: Bool
  /// The seed of the hash that assigns connections to backends. Identical on every node.
  package let seed: UInt32
  package var backends: [Backend] = []
  /// A key prefix for backend discovery: the value of each key under it is parsed as an additional
  /// backend.
  package var prefix: String?
  /// The backend health check: `tcp`, or the path for an HTTP check. If nil, backends are not
  /// checked.
  package var check: String?

  package static var maxBackends: Int { Limits.backends }

  package init(on address: IPAddress, port: UInt16, isUDP: Bool) {
    self.init(port: port, isUDP: isUDP, seed: Checksum.crc32c(Array(address.bytes)))
  }

  fileprivate init(port: UInt16, isUDP: Bool, seed: UInt32) {
    (self.port, self.isUDP, self.seed) = (port, isUDP, seed)
  }
}

extension ServiceAddressOptions {
  /// A flag bit in the first byte, which is set if `startGrace` follows.
  private static let hasStartGrace: UInt8 = 0x80

  var encodedSize: Int { 256 + 32 * (balancer?.backends.count ?? 0) }

  func write(to writer: inout ByteWriter) {
    writer.write((hookFailureCounts ? 1 : 0) | (startGrace == nil ? 0 : Self.hasStartGrace))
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
    writer.write(optional: balancer) { writer, balancer in
      writer.write(balancer.port)
      writer.write(balancer.isUDP)
      writer.write(balancer.seed)
      writer.write(UInt32(balancer.backends.count))
      for backend in balancer.backends { writer.write(text: "\(backend)") }
      for text in [balancer.prefix, balancer.check] {
        writer.write(optional: text) { $0.write(text: $1) }
      }
    }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let flags = try reader.readUInt8()
    guard flags & ~Self.hasStartGrace <= 1 else { throw .unknown("flag", value: UInt64(flags)) }
    hookFailureCounts = flags & 1 != 0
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
    guard try reader.readBool() else { return }
    var decoded = LoadBalancerConfig(
      port: try reader.readUInt16(), isUDP: try reader.readBool(), seed: try reader.readUInt32())
    for _ in 0..<(try reader.readCount(limit: Limits.backends)) {
      guard let backend = LoadBalancerConfig.Backend(try reader.readText(limit: Limits.name)) else {
        throw .inconsistent("a backend is not a valid address and port")
      }
      decoded.backends.append(backend)
    }
    (decoded.prefix, decoded.check) = (try reader.readOptionalText(), try reader.readOptionalText())
    balancer = decoded
  }
}
