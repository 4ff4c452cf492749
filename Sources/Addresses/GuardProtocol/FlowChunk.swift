package import BinaryCodec
package import NetworkTypes

/// One part of a holder's flow copy. It travels between the guards of different hosts, and thus of
/// different releases, so it has a version of its own.
///
///     version u8 | copy u64 | index u16 | count u16 | n u32 | n × flow
///     flow: port u16 | UDP u8 | client | port u16 | backend | port u16 | source port u16
package struct FlowChunk: Hashable, Sendable {
  /// The same in all chunks of a copy, and different in the next copy.
  package let copy: UInt64
  package let index: Int
  /// The number of chunks in the copy. An empty copy has one.
  package let count: Int
  package let flows: [FlowOverride]

  /// Cuts a chunk out of `all`. Flows beyond `Limits.copiedFlows` are in no chunk.
  package init(_ index: Int, of all: [FlowOverride], copy: UInt64) {
    let size = Limits.flowsPerChunk
    (self.copy, self.index) = (copy, index)
    count = max(1, (min(all.count, Limits.copiedFlows) + size - 1) / size)
    flows = Array(all.dropFirst(index * size).prefix(size))
  }

  package var isLast: Bool { index == count - 1 }

  package var bytes: [UInt8] {
    var writer = ByteWriter()
    writer.write(Limits.flowChunkVersion)
    writer.write(copy)
    writer.write(UInt16(index))
    writer.write(UInt16(count))
    writer.write(UInt32(flows.count))
    for flow in flows {
      flow.listener.write(to: &writer)
      flow.client.write(to: &writer)
      writer.write(flow.clientPort)
      flow.backend.write(to: &writer)
      writer.write(flow.sourcePort)
    }
    return writer.bytes
  }

  package init(decoding bytes: Bytes) throws(BinaryDecodingError) {
    var reader = ByteReader(bytes)
    try reader.expectVersion(Limits.flowChunkVersion)
    copy = try reader.readUInt64()
    (index, count) = (Int(try reader.readUInt16()), Int(try reader.readUInt16()))
    guard index < count, count <= Limits.copiedFlows / Limits.flowsPerChunk else {
      throw .inconsistent("chunk \(index) of \(count)")
    }
    var flows: [FlowOverride] = []
    for _ in 0..<(try reader.readCount(limit: Limits.flowsPerChunk)) {
      flows.append(
        try FlowOverride(
          ListenerPort(from: &reader), client: IPAddress(from: &reader),
          clientPort: reader.readUInt16(), backend: .init(from: &reader),
          sourcePort: reader.readUInt16()))
    }
    self.flows = flows
    try reader.finish()
  }
}
