package import BinaryCodec
internal import NetworkTypes
package import RaftTypes

/// What the cluster's health needs to know about one service address.
package struct AddressSummary: Hashable, Sendable {
  package var address = ""
  package var name = ""
  package var state = ServiceAddressCondition.State.unknown
  /// See `ServiceAddressCondition.problem`.
  package var problem = ""
  package var holder: NodeID?
  package var hasStandby = false
  /// The balancers' backends, without fallbacks, and how many of them fail their check.
  package var backends: UInt64 = 0
  package var failedBackends: UInt64 = 0

  package init() {}

  package init(
    _ address: String, name: String, _ condition: ServiceAddressCondition, holder: NodeID?
  ) {
    (self.address, self.name, self.holder) = (address, name, holder)
    (state, problem, hasStandby) = (condition.state, condition.problem, !condition.standbys.isEmpty)
  }

  /// The code of `problem`, or nil if there is none.
  package var code: HealthCode? {
    switch state {
    case .down: .addressDown
    case .unknown: .addressUnknown
    case .serving where problem.hasSuffix(StatusPhrase.withoutQuorum): .addressWithoutQuorum
    case .serving: problem.isEmpty ? nil : .addressNoFailover
    }
  }

  package static func readList(from reader: inout ByteReader) throws(BinaryDecodingError) -> [Self]
  {
    var list: [Self] = []
    for _ in 0..<(try reader.readCount(limit: ServiceAddress.maxCount)) {
      var item = Self()
      item.address = try reader.readText(limit: Limits.name)
      item.name = try reader.readText(limit: Limits.name)
      item.state = try ServiceAddressCondition.State(from: &reader)
      item.problem = try reader.readText(limit: Limits.name)
      if try reader.readBool() { item.holder = NodeID(try reader.readUInt64()) }
      item.hasStandby = try reader.readBool()
      (item.backends, item.failedBackends) = (try reader.readUInt64(), try reader.readUInt64())
      list.append(item)
    }
    return list
  }

  package static func write(_ list: [Self], to writer: inout ByteWriter) {
    writer.write(UInt32(list.count))
    for item in list {
      writer.write(text: item.address)
      writer.write(text: item.name)
      item.state.write(to: &writer)
      writer.write(text: item.problem.clipped(to: Limits.name))
      writer.write(optional: item.holder) { $0.write($1.number) }
      writer.write(item.hasStandby)
      writer.write(item.backends)
      writer.write(item.failedBackends)
    }
  }
}

extension ServiceAddressOverview {
  /// Omits the addresses that are being removed.
  package var summaries: [AddressSummary] {
    lines.filter { !$0.entry.isLeaving }.map { line in
      var summary = AddressSummary(
        "\(line.entry.service.address)", name: line.entry.service.name,
        line.condition, holder: line.entry.hold?.node)
      let backends = line.balancers.flatMap(\.backends).filter { !$0.isFallback }
      summary.backends = UInt64(backends.count)
      summary.failedBackends = UInt64(
        backends.count { $0.verdict == .down || $0.verdict == .noReturnPath })
      return summary
    }
  }
}
