import NetworkTypes
import Testing

@testable import LinuxNetwork

@Suite("Route messages")
struct RTNetlinkMessageTests {
  /// The captures' eth0 had index 3.
  private let interface: (index: Int32, name: String) = (3, "eth0")
  private let vip: IPAddress
  private let vip6: IPAddress

  init() throws {
    vip = try #require(IPAddress("10.77.0.100"))
    vip6 = try #require(IPAddress("fd77::100"))
  }

  /// Normalizes a message, omitting the label (3) and tag (11) attributes, which ip(8) does not
  /// set.
  private func tree(_ bytes: [UInt8]) -> NormalizedNetlinkMessage? {
    NormalizedNetlinkMessage(bytes, headerLength: 8, excluding: [[3], [11]])
  }

  @Test("an address is set as ip(8) sets it")
  func set() {
    let message = RTNetlinkMessages.setAddress(vip, on: interface, seconds: 6)
    #expect(tree(message.encoded(1)) == tree(CapturedNetlinkMessages.setAddress))
    let message6 = RTNetlinkMessages.setAddress(vip6, on: interface, seconds: 6)
    #expect(tree(message6.encoded(1)) == tree(CapturedNetlinkMessages.setAddress6))
  }

  @Test("an address is removed as ip(8) removes it")
  func remove() {
    let message = RTNetlinkMessages.removeAddress(vip, index: 3)
    #expect(tree(message.encoded(1)) == tree(CapturedNetlinkMessages.removeAddress))
  }

  @Test("only addresses that Quoin added are recognized as its own")
  func tags() throws {
    for vip in [vip, vip6] {
      let own = RTNetlinkMessages.setAddress(vip, on: interface, seconds: 6).encoded(1)
      let reply = try #require(NetlinkReply.all(in: own)?.first)
      let entry = try #require(ConfiguredAddress(reply))
      #expect(entry.isOurs && entry.address == vip && entry.interface == 3 && entry.isHost)
    }
    let foreign = try #require(NetlinkReply.all(in: CapturedNetlinkMessages.setAddress)?.first)
    #expect(ConfiguredAddress(foreign)?.isOurs == false)
  }

  @Test("without tags, an IPv4 address is recognized by its label")
  func label() throws {
    var message = NetlinkMessage(20, [], header: [2, 32, 0, 0] + ByteOrder.host(Int32(3)))
    message.attribute(2, vip.bytes)
    message.attribute(3, "eth0:vip")
    let reply = try #require(NetlinkReply.all(in: message.encoded(1))?.first)
    #expect(ConfiguredAddress(reply)?.isOurs == true)
  }

  @Test("a long interface name is truncated to fit the label suffix")
  func longName() throws {
    let bytes = RTNetlinkMessages.setAddress(vip, on: (3, "enp130s0f1np1"), seconds: 6).encoded(1)
    let reply = try #require(NetlinkReply.all(in: bytes)?.first)
    let label = reply.attributes(after: 8).first { $0.type == 3 }?.payload.prefix { $0 != 0 }
    #expect(label.map { String(decoding: $0, as: UTF8.self) } == "enp130s0f1n:vip")
  }

  @Test("without tags, an IPv6 address is recognized by its lifetimes and flags")
  func recognizedByLifetime() throws {
    // The ip(8) capture has no tag but otherwise matches Quoin's message.
    let ours = try #require(NetlinkReply.all(in: CapturedNetlinkMessages.setAddress6)?.first)
    #expect(ConfiguredAddress(ours)?.isOurs == true)
    for (preferred, valid, flags) in [
      (UInt32(0), UInt32.max, UInt32(0x202)), (0, 61, 0x202), (5, 5, 0x202), (0, 5, 0x200),
      (0, 5, 0x02),
    ] {
      var message = NetlinkMessage(20, [], header: [10, 128, 0, 0] + ByteOrder.host(Int32(3)))
      message.attribute(1, vip6.bytes)
      message.attribute(8, ByteOrder.host(flags))
      message.attribute(
        6, ByteOrder.host(preferred) + ByteOrder.host(valid) + [UInt8](repeating: 0, count: 8))
      let reply = try #require(NetlinkReply.all(in: message.encoded(1))?.first)
      #expect(ConfiguredAddress(reply)?.isOurs == false, "\(preferred) \(valid) \(flags)")
    }
  }
}
