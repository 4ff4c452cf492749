import Determinism
import NetworkTypes
import Testing

@testable import LinuxNetwork

@Suite("Captured SYNs")
struct SYNFrameTests {
  static let addresses = ["10.77.0.100", "fd77::100"]

  /// A SYN from port 1000 to port 80 with a hop limit of 64, and a wrong TCP checksum.
  private func frame(_ text: String) throws -> [UInt8] {
    let address = try #require(IPAddress(text))
    var packet = TickleACKPacket.bytes(
      to: Flow(local: address, localPort: 1000, remote: address, remotePort: 80))
    packet[address.family.headerBytes + 13] = 2
    return [2, 0, 0, 0, 0, 1, 2, 0, 0, 0, 0, 2] + ByteOrder.network(address.family.etherType)
      + packet
  }

  @Test("relaying in a circle ends", arguments: addresses)
  func hopLimit(text: String) throws {
    var (bytes, hops) = (try frame(text), 0)
    while let syn = SYNFrame(bytes), hops < 100 {
      #expect(syn.flow.localPort == 80 && syn.flow.remotePort == 1000)
      (bytes, hops) = (bytes[..<14] + syn.packet, hops + 1)
    }
    #expect(hops == 63)
  }

  @Test("TCP Fast Open data is left out")
  func fastOpen() throws {
    let plain = try frame("fd77::100")
    var withData = plain + [1, 2, 3]
    withData[19] += 3
    #expect(SYNFrame(plain) != nil && SYNFrame(withData) == SYNFrame(plain))
  }

  @Test("a damaged frame is rejected, or yields a well-formed SYN", arguments: addresses)
  func fuzz(text: String) throws {
    var random = SeededRandom(seed: 74)
    let original = try frame(text) + [UInt8](repeating: 1, count: 40)
    var accepted = 0
    for _ in 0..<3000 {
      var bytes = original
      for _ in 0..<random.below(4) {
        bytes[Int(random.below(UInt64(bytes.count)))] = UInt8(random.below(256))
      }
      bytes.removeLast(Int(random.below(UInt64(bytes.count) + 1)))
      guard let syn = SYNFrame(bytes) else { continue }
      accepted += 1
      let segment = Array(syn.packet[syn.flow.local.family.headerBytes...])
      let sum = InternetChecksum.ofSegment(
        segment, protocolNumber: 6, source: syn.flow.remote.bytes, destination: syn.flow.local.bytes
      )
      #expect(sum == 0 && segment[13] & 0x17 == 2 && segment.count == Int(segment[12] >> 4) * 4)
    }
    #expect(accepted > 300)
  }
}
