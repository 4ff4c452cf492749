package import BinaryCodec
package import NetworkTypes

/// What the holder of an address sends to other nodes about its load balancers, outside the log.
/// Updates may be lost, so the holder repeats them.
package struct BalancerUpdate: Hashable, Sendable {
  package enum Content: Hashable, Sendable {
    case status([BalancerStatus])
    /// A chunk of flow overrides, which only vipguard encodes and decodes.
    case flows([UInt8])
  }

  package let address: IPAddress
  /// The sender's `AddressAssignment.number`.
  package let assignment: UInt64
  package let content: Content

  package init(_ address: IPAddress, assignment: UInt64, _ content: Content) {
    (self.address, self.assignment, self.content) = (address, assignment, content)
  }
}

extension BalancerUpdate: BinaryCoded {
  package var encodedSize: Int {
    switch content {
    case .status(let balancers): 32 + balancers.encodedSize
    case .flows(let chunk): 32 + chunk.count
    }
  }

  package func write(to writer: inout ByteWriter) {
    address.write(to: &writer)
    writer.write(assignment)
    switch content {
    case .status(let balancers):
      writer.write(false)
      balancers.write(to: &writer)
    case .flows(let chunk):
      writer.write(true)
      writer.write(sized: chunk)
    }
  }

  package init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    (address, assignment) = (try IPAddress(from: &reader), try reader.readUInt64())
    content =
      try reader.readBool()
      ? .flows(Array(try reader.readSized(limit: FlowOverride.chunkBytes)))
      : .status(try [BalancerStatus](from: &reader))
  }
}
