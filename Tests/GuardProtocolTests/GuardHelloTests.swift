import BinaryCodec
import GuardProtocol
import NetworkTypes
import RaftTypes
import Testing

@Suite("The hello of a kvnode")
struct GuardHelloTests {
  private static let address: [UInt8] = [4, 10, 77, 0, 100]
  private static let eth0: [UInt8] = [4, 0, 0, 0] + Array("eth0".utf8)

  /// Builds a hello packet with these encoded addresses. The other fields default to valid values.
  private func packet(
    _ interfaceAddresses: [[UInt8]], count: UInt8? = nil, lifetime: UInt8 = 2,
    port: [UInt8] = [0xD3, 0x1C]
  ) -> ArraySlice<UInt8> {
    let head = [1, 1] + [UInt8](repeating: 7, count: 24) + [lifetime] + port
    return (head + [count ?? UInt8(interfaceAddresses.count)] + interfaceAddresses.flatMap { $0 })[
      ...]
  }

  @Test("is read with its addresses in order")
  func valid() throws {
    let other: [UInt8] = [4, 10, 77, 0, 101]
    let request = try GuardRequest(
      packet: packet([Self.address + Self.eth0, other + Self.eth0]))
    guard case .hello(let hello) = request else {
      Issue.record("read as \(request)")
      return
    }
    #expect(hello.addresses.map(\.address.description) == ["10.77.0.100", "10.77.0.101"])
    #expect(hello.addresses.map(\.interface) == ["eth0", "eth0"])
    #expect(hello.port == 7379 && hello.lifetimeSeconds == 2)
  }

  @Test("needs an address, and none twice")
  func addresses() {
    let interfaceAddress = Self.address + Self.eth0
    #expect(throws: BinaryDecodingError.inconsistent("no address")) {
      try GuardRequest(packet: packet([]))
    }
    #expect(throws: BinaryDecodingError.inconsistent("duplicate address 10.77.0.100")) {
      try GuardRequest(packet: packet([interfaceAddress, interfaceAddress]))
    }
    #expect(throws: BinaryDecodingError.tooLong(length: 34, limit: 33)) {
      try GuardRequest(packet: packet([interfaceAddress], count: 34))
    }
    #expect(throws: BinaryDecodingError.unknown("address of length", value: 5)) {
      try GuardRequest(packet: packet([[5, 1, 2, 3, 4, 5] + Self.eth0]))
    }
  }

  @Test("has a lifetime that the kernel can keep, and a port")
  func numbers() {
    let interfaceAddress = Self.address + Self.eth0
    for lifetime in [UInt8(0), 1, 61, 255] {
      #expect(throws: BinaryDecodingError.unknown("lifetime", value: UInt64(lifetime))) {
        try GuardRequest(packet: packet([interfaceAddress], lifetime: lifetime))
      }
    }
    #expect(throws: BinaryDecodingError.unknown("port", value: 0)) {
      try GuardRequest(packet: packet([interfaceAddress], port: [0, 0]))
    }
  }

  @Test(
    "rejects invalid interface names",
    arguments: [".", "..", "a/b", "a b", "eth0:1", "e\n", "interface-that-is-long", "ü"])
  func interfaces(_ name: String) {
    let text = Array(name.utf8)
    let interfaceAddress = Self.address + [UInt8(text.count), 0, 0, 0] + text
    #expect(throws: BinaryDecodingError.self) {
      try GuardRequest(packet: packet([interfaceAddress]))
    }
    #expect(!GuardHello.InterfaceAddress.isInterfaceName(name))
  }

  @Test("accepts common interface names")
  func validNames() {
    for name in ["eth0", "enp0s31f6", "br-lan", "wg0.100", "a", "123456789012345"] {
      #expect(GuardHello.InterfaceAddress.isInterfaceName(name))
    }
  }

  @Test("a connection between two families is refused")
  func mixedFlow() {
    let flow: [UInt8] = [4, 1, 2, 3, 4, 0, 1] + [16] + [UInt8](repeating: 0, count: 16) + [0, 2]
    #expect(throws: BinaryDecodingError.self) {
      try GuardRequest(packet: ([1, 7, 1, 0, 0, 0] + flow)[...])
    }
  }
}
