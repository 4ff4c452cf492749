import NetworkTypes

/// An Ethernet frame with ARP for IPv4 in it (RFC 826; linux/if_ether.h, linux/if_arp.h).
struct ARPFrame: Equatable {
  enum Operation: UInt16 {
    case request = 1
    case reply = 2
  }

  static let etherType: UInt16 = 0x0806
  static let byteCount = 42
  /// Hardware type Ethernet, protocol IPv4, and their address lengths.
  private static let kind: [UInt8] = [0, 1, 8, 0, 6, 4]
  static let broadcast = [UInt8](repeating: 0xff, count: 6)
  private static let zeroMAC = [UInt8](repeating: 0, count: 6)

  let operation: Operation
  let senderHardware: HardwareAddress
  let sender: IPAddress
  /// All zeros in a request.
  let targetHardware: [UInt8]
  let target: IPAddress
  /// Nil for a broadcast. Not read from received frames.
  var destination: HardwareAddress?

  /// Gratuitous ARP (RFC 5227 §2.3), as both request and reply, because some stacks honor only one.
  static func announcements(of address: IPAddress, at hardware: HardwareAddress) -> [ARPFrame] {
    [
      ARPFrame(
        operation: .request, senderHardware: hardware, sender: address, targetHardware: zeroMAC,
        target: address),
      ARPFrame(
        operation: .reply, senderHardware: hardware, sender: address,
        targetHardware: hardware.bytes, target: address),
    ]
  }

  /// An ARP probe (RFC 5227 §2.1.1). It has no sender IP, so it updates no ARP cache.
  static func probe(for address: IPAddress, from hardware: HardwareAddress) -> ARPFrame {
    request(for: address, from: nil, hardware, to: nil)
  }

  /// An ordinary request. Without a sender, it is a probe.
  static func request(
    for address: IPAddress, from sender: IPAddress?, _ hardware: HardwareAddress,
    to destination: HardwareAddress?
  ) -> ARPFrame {
    var frame = ARPFrame(
      operation: .request, senderHardware: hardware, sender: sender ?? .unspecified(.v4),
      targetHardware: zeroMAC, target: address)
    frame.destination = destination
    return frame
  }

  var bytes: [UInt8] {
    (destination?.bytes ?? Self.broadcast) + senderHardware.bytes
      + ByteOrder.network(Self.etherType) + Self.kind
      + ByteOrder.network(operation.rawValue) + senderHardware.bytes + sender.bytes
      + targetHardware + target.bytes
  }

  init(
    operation: Operation, senderHardware: HardwareAddress, sender: IPAddress,
    targetHardware: [UInt8], target: IPAddress
  ) {
    self.operation = operation
    self.senderHardware = senderHardware
    self.sender = sender
    self.targetHardware = targetHardware
    self.target = target
  }

  /// Nil unless the frame is ARP for IPv4 on Ethernet. Trailing padding is ignored.
  init?(_ frame: [UInt8]) {
    guard frame.count >= Self.byteCount,
      ByteOrder.network(frame[...], at: 12) == Self.etherType,
      frame[14..<20].elementsEqual(Self.kind),
      let code = ByteOrder.network(frame[...], at: 20, as: UInt16.self),
      let operation = Operation(rawValue: code),
      let senderHardware = HardwareAddress(bytes: frame[22..<28]),
      let sender = IPAddress(bytes: frame[28..<32]), let target = IPAddress(bytes: frame[38..<42])
    else { return nil }
    self.init(
      operation: operation, senderHardware: senderHardware, sender: sender,
      targetHardware: Array(frame[32..<38]), target: target)
  }

  /// The event for `address`, or nil if the frame is unrelated or was sent by this host.
  func event(about address: IPAddress, to ownHardware: HardwareAddress) -> NeighborEvent? {
    if senderHardware == ownHardware { return nil }
    if sender == address { return .claimed(by: senderHardware) }
    guard operation == .request, target == address else { return nil }
    return sender.isUnspecified ? .probed(by: senderHardware) : .requested(by: senderHardware)
  }
}
