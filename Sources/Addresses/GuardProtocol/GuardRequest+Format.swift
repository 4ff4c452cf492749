package import BinaryCodec
internal import Determinism
internal import NetworkTypes
internal import RaftTypes

// Packet layout: a version byte, a message type byte, then the body. Integers are little-endian,
// and trailing bytes are an error.
extension GuardRequest {
  private enum WireTag: UInt8 {
    case hello = 1, probe, claim, renew, release, announce, tickle, releaseNotice, serve, detect,
      forward, close, forwardList, flows, update, drain, resume, forceClaim, pin, unpin, stand,
      withdraw, vouch
  }

  package var bytes: [UInt8] {
    var writer = ByteWriter(capacity: 64)
    writer.write(Limits.version)
    writer.write(kind.rawValue)
    switch self {
    case .hello(let hello), .serve(let hello), .update(let hello): hello.write(to: &writer)
    case .probe, .detect, .close: break
    // This shares the tag of an announcement, with a term that nobody holds.
    case .checkPath: writer.write(Term.zero.number)
    case .forward(let rules) where kind == .forward:
      writer.write(optional: rules.first) { $1.writePlain(to: &$0) }
    case .forward(let rules): rules.write(to: &writer)
    case .flows(let chunk): writer.write(flowChunk: chunk)
    case .pin(let pin): pin.write(to: &writer)
    case .stand(let candidacy): candidacy.write(to: &writer)
    case .vouch(let holders, let time):
      writer.write(time.nanoseconds)
      writer.write(UInt32(holders.count))
      for (address, node) in holders {
        address.write(to: &writer)
        writer.write(node.number)
      }
    case .claim(let term, let until), .renew(let term, let until), .forceClaim(let term, let until),
      .unpin(let term, let until), .withdraw(let term, let until):
      writer.write(term.number)
      writer.write(until.nanoseconds)
    case .release(let term), .announce(let term), .drain(let term), .resume(let term):
      writer.write(term.number)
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
    case .forward(let rules): rules.fitShortEncoding ? .forward : .forwardList
    case .flows: .flows
    case .update: .update
    case .claim: .claim
    case .renew: .renew
    case .forceClaim: .forceClaim
    case .pin: .pin
    case .unpin: .unpin
    case .stand: .stand
    case .withdraw: .withdraw
    case .vouch: .vouch
    case .drain: .drain
    case .resume: .resume
    case .release: .release
    case .announce, .checkPath: .announce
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
      self = .forward(try reader.readBool() ? [try PortForwardingRule(plainFrom: &reader)] : [])
    case .forwardList:
      self = .forward(try [PortForwardingRule](from: &reader))
      guard self.kind == kind else { throw .inconsistent("a plain rule in the list encoding") }
    case .flows: self = .flows(Array(try reader.readSized(limit: FlowOverride.chunkBytes)))
    case .update: self = .update(try GuardHello(from: &reader))
    case .claim:
      self = .claim(try reader.readTerm(), until: Instant(nanoseconds: try reader.readUInt64()))
    case .renew:
      self = .renew(try reader.readTerm(), until: Instant(nanoseconds: try reader.readUInt64()))
    case .drain: self = .drain(try reader.readTerm())
    case .resume: self = .resume(try reader.readTerm())
    case .forceClaim:
      self = try .forceClaim(reader.readTerm(), until: Instant(nanoseconds: reader.readUInt64()))
    case .pin: self = .pin(try GuardPin(from: &reader))
    case .unpin:
      self = .unpin(try reader.readTerm(), until: Instant(nanoseconds: try reader.readUInt64()))
    case .stand: self = .stand(try Candidacy(from: &reader))
    case .withdraw:
      self = try .withdraw(reader.readTerm(), until: Instant(nanoseconds: reader.readUInt64()))
    case .vouch:
      let time = Instant(nanoseconds: try reader.readUInt64())
      var holders = SortedMap<IPAddress, NodeID>()
      for _ in 0..<(try reader.readCount(limit: Limits.vouchedAddresses)) {
        let address = try IPAddress(from: &reader)
        holders[address] = NodeID(try reader.readUInt64())
      }
      self = .vouch(holders, at: time)
    case .release: self = .release(try reader.readTerm())
    case .announce:
      let term = try reader.readTerm()
      self = term == .zero ? .checkPath : .announce(term)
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
