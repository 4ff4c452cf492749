package import BinaryCodec
internal import Determinism
internal import NetworkTypes
internal import RaftTypes

extension ServiceAddressRequest {
  package func write(to writer: inout ByteWriter) {
    switch self {
    case .overview: writer.write(UInt8(1))
    case .forcePin(let address, let isWanted), .take(let address, let isWanted):
      writer.write(UInt8(self == .take(address, isWanted) ? 6 : 4))
      writer.write(text: address)
      writer.write(isWanted)
    case .report(let report):
      writer.write(UInt8(report.views.isEmpty ? 3 : 5))
      writer.write(report.runID)
      writer.write(report.releaseDelay.nanoseconds)
      report.released.write(to: &writer)
      report.health.write(to: &writer)
      writer.write(report.appliedIndex.number)
      writer.write(report.servesAddresses)
      writer.write(report.isLeaving)
      for health in report.health.values {
        writer.write(UInt8((health.isReconfiguring ? 1 : 0) | (health.isUnreachable ? 2 : 0)))
        writer.write(health.servedPorts)
      }
      writer.write(UInt32(report.pins.count))
      for (address, pin) in report.pins {
        address.write(to: &writer)
        pin.write(to: &writer)
      }
      if !report.views.isEmpty { writer.write(UInt32(report.views.count)) }
      for (address, view) in report.views {
        address.write(to: &writer)
        view.write(to: &writer)
      }
    }
  }

  package init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let code = try reader.readUInt8()
    switch code {
    case 1: self = .overview
    case 2, 3, 5:
      let runID = try reader.readUInt64()
      var report = AddressCandidateReport(
        runID: runID, releaseDelay: try TimeSpan(releaseDelayFrom: &reader))
      report.released = try [UInt64](from: &reader)
      report.health = try SortedMap(from: &reader)
      if code == 2 {
        // 0.4.0 sends this short form while it replays old entries, so its health is outdated.
        report.health = SortedMap()
      } else {
        report.appliedIndex = LogIndex(try reader.readUInt64())
        report.servesAddresses = try reader.readBool()
        report.isLeaving = try reader.readBool()
        for address in report.health.keys {
          let (flags, ports) = (try reader.readUInt8(), try reader.readUInt8())
          guard flags <= 3 else { throw .unknown("flag", value: UInt64(flags)) }
          guard (flags, ports) != (0, 0) else { continue }
          _ = report.health.update(address) {
            ($0.isReconfiguring, $0.isUnreachable, $0.servedPorts) = (
              flags & 1 != 0, flags & 2 != 0, ports
            )
          }
        }
        // A host may also have pins of addresses that were removed.
        for _ in 0..<(try reader.readCount(limit: 2 * Limits.services)) {
          let address = try IPAddress(from: &reader)
          report.pins[address] = try HostPin(from: &reader)
        }
      }
      for _ in 0..<(code == 5 ? try reader.readCount(limit: 2 * Limits.services) : 0) {
        let address = try IPAddress(from: &reader)
        report.views[address] = try SegmentView(from: &reader)
      }
      self = .report(report)
    case 6: self = .take(try reader.readText(limit: Limits.name), try reader.readBool())
    case 4: self = .forcePin(try reader.readText(limit: Limits.name), try reader.readBool())
    default: throw .unknown("address request", value: UInt64(code))
    }
  }
}

extension ServiceAddressResponse {
  package func write(to writer: inout ByteWriter) {
    switch self {
    case .overview(let overview):
      writer.write(UInt8(3))
      writer.write(UInt32(overview.lines.count))
      for line in overview.lines {
        line.entry.write(to: &writer)
        writer.write(line.mayFail)
        writer.write(optional: line.condition) { $1.write(to: &$0) }
        line.balancers.write(to: &writer)
        writer.write(optional: line.pin) { $1.write(to: &$0) }
        if line.entry.roster != nil { writer.write(line.isWithoutQuorum) }
      }
      writer.write(UInt32(overview.candidates.count))
      for candidate in overview.candidates {
        writer.write(candidate.node.number)
        writer.write(candidate.isDrained)
        writer.write(optional: candidate.reportAgeMilliseconds) { $0.write($1) }
        candidate.health.write(to: &writer)
      }
    case .allowed(let numbers):
      writer.write(UInt8(2))
      numbers.write(to: &writer)
    case .pinsRejected(let addresses, let numbers):
      writer.write(UInt8(4))
      writer.write(UInt32(addresses.count))
      for address in addresses { address.write(to: &writer) }
      numbers.write(to: &writer)
    case .forced(let address):
      writer.write(UInt8(5))
      address.write(to: &writer)
    }
  }

  package init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let code = try reader.readUInt8()
    switch code {
    // 0.4.0 sends 1 for an overview without addresses.
    case 1, 3:
      var lines: [ServiceAddressOverview.AddressStatus] = []
      for _ in 0..<(try reader.readCount(limit: Limits.services)) {
        let entry = try ServiceAddressEntry(from: &reader)
        var line = ServiceAddressOverview.AddressStatus(
          entry: entry, mayFail: try reader.readUInt64())
        if try reader.readBool() { line.condition = try ServiceAddressCondition(from: &reader) }
        line.balancers = try [BalancerStatus](from: &reader)
        if try reader.readBool() { line.pin = try AddressPinState(from: &reader) }
        if entry.roster != nil { line.isWithoutQuorum = try reader.readBool() }
        lines.append(line)
      }
      var candidates: [ServiceAddressOverview.Candidate] = []
      for _ in 0..<(try reader.readCount(limit: Limits.nodes)) {
        let node = NodeID(try reader.readUInt64())
        let isDrained = try reader.readBool()
        let reportAge = try reader.readBool() ? try reader.readUInt64() : nil
        candidates.append(
          ServiceAddressOverview.Candidate(
            node: node, isDrained: isDrained, reportAgeMilliseconds: reportAge,
            health: try SortedMap(from: &reader)))
      }
      self = .overview(ServiceAddressOverview(lines: lines, candidates: candidates))
    case 2: self = .allowed(try [UInt64](from: &reader))
    case 4:
      var addresses: [IPAddress] = []
      for _ in 0..<(try reader.readCount(limit: 2 * Limits.services)) {
        addresses.append(try IPAddress(from: &reader))
      }
      self = .pinsRejected(addresses, allowed: try [UInt64](from: &reader))
    case 5: self = .forced(try IPAddress(from: &reader))
    default: throw .unknown("address response", value: UInt64(code))
    }
  }
}

extension ServiceAddressCondition {
  fileprivate func write(to writer: inout ByteWriter) {
    state.write(to: &writer)
    writer.write(text: problem)
    standbys.map(\.number).write(to: &writer)
  }

  fileprivate init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    self.init(
      try State(from: &reader), try reader.readText(limit: Limits.text),
      standbys: try [UInt64](from: &reader).map { NodeID($0) })
  }
}

extension [UInt64] {
  func write(to writer: inout ByteWriter) {
    writer.write(UInt32(count))
    for number in self { writer.write(number) }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    self = []
    for _ in 0..<(try reader.readCount(limit: Limits.services)) {
      append(try reader.readUInt64())
    }
  }
}

extension SortedMap<IPAddress, ServiceHealth> {
  fileprivate func write(to writer: inout ByteWriter) {
    writer.write(UInt32(count))
    for (address, health) in self {
      address.write(to: &writer)
      let flags: UInt8 = (health.blocksTakeover ? 0x80 : 0) | (health.output.isEmpty ? 0 : 0x40)
      writer.write(health.state.code | flags)
      writer.write(text: health.remark)
      if !health.output.isEmpty { writer.write(text: health.output) }
    }
  }

  fileprivate init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    self.init()
    for _ in 0..<(try reader.readCount(limit: Limits.services)) {
      let address = try IPAddress(from: &reader)
      let code = try reader.readUInt8()
      guard let state = ServiceHealth.State.allCases.first(where: { $0.code == code & 0x3F }) else {
        throw .unknown(ServiceHealth.State.codeName, value: UInt64(code))
      }
      var health = ServiceHealth(state, try reader.readText(limit: Limits.text))
      health.blocksTakeover = code & 0x80 != 0
      if code & 0x40 != 0 { health.output = try reader.readText(limit: Limits.name) }
      self[address] = health
    }
  }
}
