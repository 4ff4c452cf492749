internal import BinaryCodec
package import Determinism
package import NetworkTypes

/// Settings for load balancing one port of a service address across backends. The kernel of the
/// node that holds the address forwards the traffic.
package struct LoadBalancerConfig: Hashable, Sendable {
  /// A backend server. Its text form is `10.0.0.5:8080`, or `10.0.0.5:8080=3` with a weight.
  package struct Backend: Hashable, Sendable, CustomStringConvertible {
    package let address: IPAddress
    package let port: UInt16
    /// A weight of 0 drains the backend: it keeps its connections and gets no new ones.
    package var weight: UInt16 = 1
    /// The weight to restore when the drain ends, or 0.
    package var drainedWeight: UInt16 = 0

    package init?(_ text: some StringProtocol) {
      let parts = text.split(separator: "=", maxSplits: 2, omittingEmptySubsequences: false)
      guard parts.count <= 2, let hostPort = HostPort(Substring(parts[0])),
        let address = IPAddress(hostPort.host),
        let weight = parts.count == 2 ? UInt16(parts[1]) : 1,
        weight <= Limits.backendWeight
      else { return nil }
      (self.address, port, self.weight) = (address, hostPort.port, weight)
    }

    var needsLevel6: Bool { max(weight, drainedWeight) > Limits.backendWeightAtLevel5 }

    package var target: PortForwardingRule.Target { .init(address, port: port) }
    package var endpoint: String { "\(target)" }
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

  // The settings below are encoded only in the format of feature level 5 and later.

  /// Nil if the balancer has its address's name.
  package var name: String?
  package var isDirect = false
  package var hasClientAffinity = false
  /// Gets the new connections while no backend is active. It is not checked.
  package var fallback: Backend?
  /// Nil checks each backend's own port.
  package var checkPort: UInt16?
  package var checkUsesTLS = false
  /// The Host header and TLS server name of an HTTP check.
  package var checkHost: String?
  package var checkInterval = TimeSpan.seconds(1)
  package var checkTimeout = TimeSpan.seconds(1)
  package var checkRise: UInt8 = 2
  package var checkFall: UInt8 = 3
  /// Whether connections to a backend are reset when it goes down.
  package var resetsConnections = false

  package static var maxBackends: Int { Limits.backends }

  package init(on address: IPAddress, port: UInt16, isUDP: Bool) {
    self.init(port: port, isUDP: isUDP, seed: Checksum.crc32c(Array(address.bytes)))
  }

  private init(port: UInt16, isUDP: Bool, seed: UInt32) {
    (self.port, self.isUDP, self.seed) = (port, isUDP, seed)
  }

  package var listener: ListenerPort { ListenerPort(port, isUDP: isUDP) }
}

extension LoadBalancerConfig {
  var needsLevel5: Bool {
    var level4 = LoadBalancerConfig(port: port, isUDP: isUDP, seed: seed)
    (level4.backends, level4.prefix, level4.check) = (backends, prefix, check)
    // `ServiceAddressOptions` encodes `resetsConnections`, so it does not need level 5's format.
    level4.resetsConnections = resetsConnections
    return self != level4 || backends.contains { $0.drainedWeight != 0 }
  }

  func write(to writer: inout ByteWriter, atLevel5: Bool) {
    writer.write(port)
    writer.write(isUDP)
    writer.write(seed)
    writer.write(UInt32(backends.count))
    for backend in backends { writer.write(text: "\(backend)") }
    for text in [prefix, check] { writer.write(optional: text) { $0.write(text: $1) } }
    guard atLevel5 else { return }
    for backend in backends { writer.write(weight: backend.drainedWeight) }
    for text in [name, checkHost, fallback?.description] {
      writer.write(optional: text) { $0.write(text: $1) }
    }
    for flag in [isDirect, hasClientAffinity, checkUsesTLS] { writer.write(flag) }
    writer.write(optional: checkPort) { $0.write($1) }
    for span in [checkInterval, checkTimeout] { writer.write(span.nanoseconds) }
    for count in [checkRise, checkFall] { writer.write(count) }
  }

  init(from reader: inout ByteReader, atLevel5: Bool) throws(BinaryDecodingError) {
    self.init(
      port: try reader.readUInt16(), isUDP: try reader.readBool(), seed: try reader.readUInt32())
    for _ in 0..<(try reader.readCount(limit: Limits.backends)) {
      backends.append(try Self.backend(from: &reader))
    }
    (prefix, check) = (try reader.readOptionalText(), try reader.readOptionalText())
    guard atLevel5 else { return }
    for index in backends.indices { backends[index].drainedWeight = try reader.readWeight() }
    (name, checkHost) = (try reader.readOptionalText(), try reader.readOptionalText())
    fallback = try reader.readBool() ? try Self.backend(from: &reader) : nil
    (isDirect, hasClientAffinity) = (try reader.readBool(), try reader.readBool())
    checkUsesTLS = try reader.readBool()
    checkPort = try reader.readBool() ? try reader.readUInt16() : nil
    checkInterval = TimeSpan(nanoseconds: try reader.readUInt64())
    checkTimeout = TimeSpan(nanoseconds: try reader.readUInt64())
    (checkRise, checkFall) = (try reader.readUInt8(), try reader.readUInt8())
  }

  private static func backend(from reader: inout ByteReader) throws(BinaryDecodingError) -> Backend
  {
    guard let backend = Backend(try reader.readText(limit: Limits.name)) else {
      throw .inconsistent("a backend is not a valid address and port")
    }
    return backend
  }
}

extension ByteWriter {
  /// Writes a weight below 255 as one byte, and a larger one as 255 followed by a `UInt16`.
  mutating func write(weight: UInt16) {
    write(UInt8(clamping: weight))
    if weight >= UInt8.max { write(weight) }
  }
}

extension ByteReader {
  mutating func readWeight() throws(BinaryDecodingError) -> UInt16 {
    let byte = try readUInt8()
    guard byte == .max else { return UInt16(byte) }
    let weight = try readUInt16()
    guard weight >= byte else { throw .unknown("weight", value: UInt64(weight)) }
    return weight
  }
}
