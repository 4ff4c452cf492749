internal import BinaryCodec
internal import NetworkTypes

extension [PortForwardingRule] {
  /// Whether the rules fit the short wire encoding, the only one that vipguard 0.4.0 accepts.
  package var fitShortEncoding: Bool {
    count <= 1
      && allSatisfy {
        !$0.isDirect && !$0.hasClientAffinity && $0.source == nil && !$0.resetsConnections
          && $0.evicted.isEmpty && $0.targets.count <= Limits.maxShortEncodingTargets
      }
  }

  func write(to writer: inout ByteWriter) {
    precondition(count <= Element.maxPerAddress, "GuardRequest: \(count) forwarding rules")
    writer.write(UInt32(count))
    for rule in self {
      rule.writePlain(to: &writer)
      writer.write(rule.isDirect)
      writer.write(UInt8((rule.hasClientAffinity ? 1 : 0) | (rule.resetsConnections ? 2 : 0)))
      writer.write(optional: rule.source) { $1.write(to: &$0) }
      // A backend that is no target needs no eviction, so indexes suffice.
      let evicted = rule.evicted.compactMap { rule.targets.firstIndex(of: $0) }
      writer.write(sized: evicted.map { UInt8($0) })
    }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    self = []
    for _ in 0..<(try reader.readCount(limit: Element.maxPerAddress)) {
      var rule = try Element(plainFrom: &reader, targetLimit: Limits.targets)
      guard !contains(where: { $0.listener == rule.listener }) else {
        throw .inconsistent("two load balancers on \(rule.listener)")
      }
      rule.isDirect = try reader.readBool()
      let flags = try reader.readUInt8()
      guard flags <= 3 else { throw .unknown("flag", value: UInt64(flags)) }
      (rule.hasClientAffinity, rule.resetsConnections) = (flags & 1 != 0, flags & 2 != 0)
      rule.source = try reader.readBool() ? try IPAddress(from: &reader) : nil
      for index in try reader.readSized(limit: Limits.targets) {
        guard index < rule.targets.count else { throw .unknown("backend", value: UInt64(index)) }
        rule.evicted.append(rule.targets[Int(index)])
      }
      append(rule)
    }
  }
}

extension PortForwardingRule {
  func writePlain(to writer: inout ByteWriter) {
    listener.write(to: &writer)
    writer.write(seed)
    writer.write(UInt32(targets.count))
    for target in targets { target.write(to: &writer) }
    writer.write(sized: buckets)
  }

  init(plainFrom reader: inout ByteReader, targetLimit: Int = Limits.maxShortEncodingTargets)
    throws(BinaryDecodingError)
  {
    let (listener, seed) = (try ListenerPort(from: &reader), try reader.readUInt32())
    var targets: [Target] = []
    for _ in 0..<(try reader.readCount(limit: targetLimit)) {
      targets.append(try Target(from: &reader))
    }
    let buckets = Array(try reader.readSized(limit: Self.bucketCount))
    guard [0, Self.bucketCount].contains(buckets.count), buckets.allSatisfy({ $0 < targets.count })
    else {
      throw .inconsistent(
        "the load balancer's table has the wrong size, or a bucket without a backend")
    }
    self.init(
      port: listener.port, isUDP: listener.isUDP, seed: seed, targets: targets, buckets: buckets)
  }
}

extension PortForwardingRule.Target {
  func write(to writer: inout ByteWriter) {
    address.write(to: &writer)
    writer.write(port)
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    self.init(try IPAddress(from: &reader), port: try reader.readUInt16())
  }
}

extension ListenerPort {
  func write(to writer: inout ByteWriter) {
    writer.write(port)
    writer.write(isUDP)
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    self.init(try reader.readUInt16(), isUDP: try reader.readBool())
  }
}
