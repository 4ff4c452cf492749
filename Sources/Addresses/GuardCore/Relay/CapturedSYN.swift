package import NetworkTypes

/// A client's request for a TCP connection, copied during a planned handover.
package struct CapturedSYN: Hashable, Sendable {
  package let flow: Flow
  package let link: Int32
  /// The client or its router.
  package let sender: HardwareAddress
  /// The IP packet for the next holder.
  package let packet: [UInt8]

  package init(_ flow: Flow, link: Int32, sender: HardwareAddress, packet: [UInt8]) {
    (self.flow, self.link, self.sender, self.packet) = (flow, link, sender, packet)
  }
}
