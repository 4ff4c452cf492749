internal import BinaryCodec
package import Determinism
package import NetworkTypes

/// A load balancer's backends, as the holder of its address sees them.
package struct BalancerStatus: Hashable, Sendable {
  package enum Verdict: String, CaseIterable, Hashable, Sendable {
    /// The first check has not finished.
    case pending
    /// The backend passes its check, or has none.
    case up
    case down
    /// The backend answers the holder's own address, but not the balancer's source address.
    case noReturnPath = "no_return_path"

    var code: UInt8 {
      switch self {
      case .pending: 1
      case .up: 2
      case .down: 3
      case .noReturnPath: 4
      }
    }
  }

  package struct Backend: Hashable, Sendable {
    package let target: PortForwardingRule.Target
    package var weight: UInt16
    package var verdict: Verdict
    /// The reason for the verdict, or a warning about a backend that is up.
    package var remark = ""
    package var isRegistered = false
    package var isFallback = false
    /// Nil while unknown. Never older than the last change of the weights.
    package var traffic: BackendTraffic?

    package init(_ target: PortForwardingRule.Target, weight: UInt16, _ verdict: Verdict) {
      (self.target, self.weight, self.verdict) = (target, weight, verdict)
    }

    package var isActive: Bool { verdict == .up && weight > 0 && !isFallback }
  }

  /// How often a holder repeats the status, and how long a copy counts as evidence.
  package static let interval = TimeSpan.seconds(1)
  package static let validity = TimeSpan.seconds(4)
  package static var maxWarnings: Int { Limits.balancerWarnings }

  package let listener: ListenerPort
  package var backends: [Backend] = []
  /// Warnings about the load balancer, such as a malformed backend registration and its key.
  package var warnings: [String] = []

  package init(_ listener: ListenerPort) { self.listener = listener }
}

extension BalancerStatus.Verdict: ByteCodedEnum { package static let codeName = "verdict" }

extension [BalancerStatus] {
  package var encodedSize: Int {
    reduce(4) { size, status in
      status.backends.reduce(size + 11) { $0 + $1.encodedSize }
        + status.warnings.reduce(0) { $0 + 4 + $1.utf8.count }
    }
  }

  func write(to writer: inout ByteWriter) {
    writer.write(UInt32(count))
    for status in self {
      writer.write(status.listener.port)
      writer.write(status.listener.isUDP)
      writer.write(UInt32(status.backends.count))
      for backend in status.backends { backend.write(to: &writer) }
      writer.write(UInt32(status.warnings.count))
      for warning in status.warnings { writer.write(text: warning) }
    }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    self = []
    for _ in 0..<(try reader.readCount(limit: PortForwardingRule.maxPerAddress)) {
      let port = try reader.readUInt16()
      var status = BalancerStatus(ListenerPort(port, isUDP: try reader.readBool()))
      // One more for the fallback.
      for _ in 0..<(try reader.readCount(limit: Limits.backends + 1)) {
        status.backends.append(try BalancerStatus.Backend(from: &reader))
      }
      for _ in 0..<(try reader.readCount(limit: Limits.balancerWarnings)) {
        status.warnings.append(try reader.readText(limit: Limits.name))
      }
      append(status)
    }
  }
}

extension BalancerStatus.Backend {
  fileprivate var encodedSize: Int {
    14 + target.address.bytes.count + remark.utf8.count + (traffic == nil ? 0 : 24)
  }

  fileprivate func write(to writer: inout ByteWriter) {
    target.address.write(to: &writer)
    writer.write(target.port)
    writer.write(weight: weight)
    verdict.write(to: &writer)
    writer.write(text: remark)
    writer.write(isRegistered)
    writer.write(isFallback)
    writer.write(optional: traffic) {
      $0.write($1.connections)
      $0.write($1.bytesToBackend)
      $0.write($1.bytesFromBackend)
    }
  }

  fileprivate init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    self.init(
      .init(try IPAddress(from: &reader), port: try reader.readUInt16()),
      weight: try reader.readWeight(), try BalancerStatus.Verdict(from: &reader))
    remark = try reader.readText(limit: Limits.name)
    (isRegistered, isFallback) = (try reader.readBool(), try reader.readBool())
    guard try reader.readBool() else { return }
    var counts = BackendTraffic()
    counts.connections = try reader.readUInt64()
    counts.bytesToBackend = try reader.readUInt64()
    counts.bytesFromBackend = try reader.readUInt64()
    traffic = counts
  }
}
