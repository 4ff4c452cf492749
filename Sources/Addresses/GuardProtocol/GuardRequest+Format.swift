package import BinaryCodec
internal import Determinism
internal import NetworkTypes
internal import RaftTypes

// Packet layout: a version byte, a message type byte, then the body. Integers are little-endian,
// and trailing bytes are an error.
extension GuardRequest {
  private enum WireTag: UInt8 {
    case hello = 1, probe, claim, renew, release, announce, tickle, releaseNotice, serve, detect,
      forward, close
  }

  package var bytes: [UInt8] {
    var writer = ByteWriter(capacity: 64)
    writer.write(Limits.version)
    writer.write(kind.rawValue)
    switch self {
    case .hello(let hello), .serve(let hello): hello.write(to: &writer)
    case .probe, .detect, .close: break
    case .forward(let forwarding): writer.write(optional: forwarding) { $1.write(to: &$0) }
    case .claim(let term, let until), .renew(let term, let until):
      writer.write(term.number)
      writer.write(until.nanoseconds)
    case .release(let term), .announce(let term): writer.write(term.number)
    case .releaseNotice(let bytes):
      precondition(
        bytes.count <= Limits.releaseNoticeBytes, "GuardRequest: a notice of \(bytes.count) bytes")
      writer.write(sized: bytes[...])
    case .tickle(let flows):
      precondition(flows.count <= Limits.flows, "GuardRequest: tickles \(flows.count) at once")
      writer.write(UInt32(flows.count))
      for flow in flows { flow.write(to: &writer) }
    }
    return writer.bytes
  }

  private var kind: WireTag {
    switch self {
    case .hello: .hello
    case .serve: .serve
    case .probe: .probe
    case .detect: .detect
    case .close: .close
    case .forward: .forward
    case .claim: .claim
    case .renew: .renew
    case .release: .release
    case .announce: .announce
    case .tickle: .tickle
    case .releaseNotice: .releaseNotice
    }
  }

  /// Decodes one packet. Throws if it is malformed.
  package init(packet: Bytes) throws(BinaryDecodingError) {
    var reader = ByteReader(packet)
    try reader.expectVersion()
    let byte = try reader.readUInt8()
    guard let kind = WireTag(rawValue: byte) else {
      throw .unknown("request", value: UInt64(byte))
    }
    switch kind {
    case .hello: self = .hello(try GuardHello(from: &reader))
    case .serve: self = .serve(try GuardHello(from: &reader))
    case .probe: self = .probe
    case .detect: self = .detect
    case .close: self = .close
    case .forward:
      self = .forward(try reader.readBool() ? try PortForwardingRule(from: &reader) : nil)
    case .claim:
      self = .claim(try reader.readTerm(), until: Instant(nanoseconds: try reader.readUInt64()))
    case .renew:
      self = .renew(try reader.readTerm(), until: Instant(nanoseconds: try reader.readUInt64()))
    case .release: self = .release(try reader.readTerm())
    case .announce: self = .announce(try reader.readTerm())
    case .releaseNotice:
      self = .releaseNotice(Array(try reader.readSized(limit: Limits.releaseNoticeBytes)))
    case .tickle:
      let count = try reader.readCount(limit: Limits.flows)
      var flows: [Flow] = []
      for _ in 0..<count { flows.append(try Flow(from: &reader)) }
      self = .tickle(flows)
    }
    try reader.finish()
  }
}

extension GuardHello {
  func write(to writer: inout ByteWriter) {
    writer.write(cluster.number)
    writer.write(cluster.epochWord)
    writer.write(node.number)
    writer.write(lifetimeSeconds)
    writer.write(port)
    writer.write(UInt8(addresses.count))
    for entry in addresses {
      entry.address.write(to: &writer)
      writer.write(text: entry.interface ?? "")
    }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let number = try reader.readUInt64()
    let cluster = ClusterID(number, epoch: try reader.readUInt64())
    let node = NodeID(try reader.readUInt64())
    let lifetime = try reader.readUInt8()
    guard Limits.lifetimeSeconds.contains(lifetime) else {
      throw .unknown("lifetime", value: UInt64(lifetime))
    }
    let port = try reader.readUInt16()
    guard port > 0 else { throw .unknown("port", value: 0) }
    let count = Int(try reader.readUInt8())
    guard count > 0 else { throw .inconsistent("no address") }
    guard count <= Limits.addresses else {
      throw .tooLong(length: count, limit: Limits.addresses)
    }
    var addresses: [InterfaceAddress] = []
    for _ in 0..<count {
      let address = try IPAddress(from: &reader)
      guard !addresses.contains(where: { $0.address == address }) else {
        throw .inconsistent("duplicate address \(address)")
      }
      addresses.append(InterfaceAddress(address: address, interface: try reader.readInterface()))
    }
    self.init(
      cluster: cluster, node: node, addresses: addresses, lifetimeSeconds: lifetime, port: port)
  }
}

extension PortForwardingRule {
  func write(to writer: inout ByteWriter) {
    writer.write(port)
    writer.write(isUDP)
    writer.write(seed)
    writer.write(UInt32(targets.count))
    for target in targets {
      target.address.write(to: &writer)
      writer.write(target.port)
    }
    writer.write(sized: buckets)
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let (port, isUDP) = (try reader.readUInt16(), try reader.readBool())
    let seed = try reader.readUInt32()
    var targets: [Target] = []
    for _ in 0..<(try reader.readCount(limit: Limits.targets)) {
      targets.append(Target(try IPAddress(from: &reader), port: try reader.readUInt16()))
    }
    let buckets = Array(try reader.readSized(limit: Self.bucketCount))
    guard [0, Self.bucketCount].contains(buckets.count), buckets.allSatisfy({ $0 < targets.count })
    else {
      throw .inconsistent(
        "the load balancer's table has the wrong size, or a bucket without a backend")
    }
    self.init(port: port, isUDP: isUDP, seed: seed, targets: targets, buckets: buckets)
  }
}
