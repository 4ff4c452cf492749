package import BinaryCodec
package import NetworkTypes

/// What the next vipguard or unit supervisor needs to adopt a pin. That process may be of a later
/// release, so the file has a version of its own.
///
///     version u8 | pin | handshake | load balancers
package struct PinRecord: Hashable, Sendable {
  package let pin: GuardPin
  package let hello: GuardHello
  package let forwarding: [PortForwardingRule]

  package init(_ pin: GuardPin, of hello: GuardHello, forwarding: [PortForwardingRule] = []) {
    (self.pin, self.hello, self.forwarding) = (pin, hello, forwarding)
  }

  package var address: IPAddress { hello.addresses[0].address }

  package var bytes: [UInt8] {
    var writer = ByteWriter()
    writer.write(Limits.pinRecordVersion)
    pin.write(to: &writer)
    hello.write(to: &writer)
    forwarding.write(to: &writer)
    return writer.bytes
  }

  package init(decoding bytes: Bytes) throws(BinaryDecodingError) {
    var reader = ByteReader(bytes)
    try reader.expectVersion(Limits.pinRecordVersion)
    (pin, hello) = (try GuardPin(from: &reader), try GuardHello(from: &reader))
    forwarding = try [PortForwardingRule](from: &reader)
    try reader.finish()
  }

  /// The next step for a pin that Quoin cannot adopt.
  package static func removalAdvice(for address: IPAddress) -> String {
    "to remove the pin, stop Quoin on this host and run vipguard --unpin \(address)"
  }
}
