internal import BinaryCodec
package import NetworkTypes

/// What ARP or neighbor discovery shows from this host about a group of addresses.
package struct PathObservation: Hashable, Sendable {
  /// The addresses that did not answer. The holder checks none, and no host checks those outside
  /// its subnets.
  package let unanswered: [IPAddress]
  /// Whether some host on the addresses' network answered.
  package let reachesNetwork: Bool
  /// Whether this host has a default route whose gateway answers.
  package let hasGateway: Bool

  package init(unanswered: [IPAddress], reachesNetwork: Bool, hasGateway: Bool) {
    (self.unanswered, self.reachesNetwork, self.hasGateway) = (
      unanswered, reachesNetwork, hasGateway
    )
  }

  func write(to writer: inout ByteWriter) {
    writer.write(UInt32(unanswered.count))
    for address in unanswered { address.write(to: &writer) }
    writer.write(reachesNetwork)
    writer.write(hasGateway)
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    var addresses: [IPAddress] = []
    for _ in 0..<(try reader.readCount(limit: Limits.addresses)) {
      addresses.append(try IPAddress(from: &reader))
    }
    self.init(
      unanswered: addresses, reachesNetwork: try reader.readBool(),
      hasGateway: try reader.readBool())
  }
}
