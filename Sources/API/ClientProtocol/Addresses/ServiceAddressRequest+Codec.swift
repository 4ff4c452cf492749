internal import BinaryCodec
internal import Determinism
internal import NetworkTypes
internal import RaftTypes

extension ServiceAddressRequest {
  func write(to writer: inout ByteWriter) {
    switch self {
    case .overview: writer.write(UInt8(1))
    case .report(let report):
      writer.write(UInt8(2))
      writer.write(report.life)
      writer.write(report.linger.nanoseconds)
      report.released.write(to: &writer)
      report.health.write(to: &writer)
    }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let code = try reader.readUInt8()
    switch code {
    case 1: self = .overview
    case 2:
      let incarnation = try reader.readUInt64()
      var report = AddressCandidateReport(
        life: incarnation, linger: try TimeSpan(lingerFrom: &reader))
      report.released = try [UInt64](from: &reader)
      report.health = try SortedMap(from: &reader)
      self = .report(report)
    default: throw .unknown("address request", value: UInt64(code))
    }
  }
}

extension ServiceAddressResponse {
  func write(to writer: inout ByteWriter) {
    switch self {
    case .overview(let overview):
      writer.write(UInt8(1))
      writer.write(UInt32(overview.lines.count))
      for line in overview.lines {
        line.entry.write(to: &writer)
        writer.write(line.mayFail)
      }
      writer.write(UInt32(overview.candidates.count))
      for candidate in overview.candidates {
        writer.write(candidate.node.number)
        writer.write(candidate.isDrained)
        writer.write(optional: candidate.heardMillisecondsAgo) { $0.write($1) }
        candidate.health.write(to: &writer)
      }
    case .allowed(let numbers):
      writer.write(UInt8(2))
      numbers.write(to: &writer)
    }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let code = try reader.readUInt8()
    switch code {
    case 1:
      var lines: [ServiceAddressOverview.AddressStatus] = []
      for _ in 0..<(try reader.readCount(limit: Limits.services)) {
        let entry = try ServiceAddressEntry(from: &reader)
        lines.append(
          ServiceAddressOverview.AddressStatus(entry: entry, mayFail: try reader.readUInt64()))
      }
      var candidates: [ServiceAddressOverview.Candidate] = []
      for _ in 0..<(try reader.readCount(limit: Limits.nodes)) {
        let node = NodeID(try reader.readUInt64())
        let isDrained = try reader.readBool()
        let reportAge = try reader.readBool() ? try reader.readUInt64() : nil
        candidates.append(
          ServiceAddressOverview.Candidate(
            node: node, isDrained: isDrained, heardMillisecondsAgo: reportAge,
            health: try SortedMap(from: &reader)))
      }
      self = .overview(ServiceAddressOverview(lines: lines, candidates: candidates))
    case 2: self = .allowed(try [UInt64](from: &reader))
    default: throw .unknown("address response", value: UInt64(code))
    }
  }
}

extension [UInt64] {
  fileprivate func write(to writer: inout ByteWriter) {
    writer.write(UInt32(count))
    for number in self { writer.write(number) }
  }

  fileprivate init(from reader: inout ByteReader) throws(BinaryDecodingError) {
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
      health.state.write(to: &writer)
      writer.write(text: health.remark)
    }
  }

  fileprivate init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    self.init()
    for _ in 0..<(try reader.readCount(limit: Limits.services)) {
      let address = try IPAddress(from: &reader)
      let state = try ServiceHealth.State(from: &reader)
      self[address] = ServiceHealth(state, try reader.readText(limit: Limits.text))
    }
  }
}
