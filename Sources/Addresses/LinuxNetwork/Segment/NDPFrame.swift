import NetworkTypes

/// An Ethernet frame with an IPv6 neighbor solicitation or advertisement (RFC 4861 §4.3, §4.4).
/// Extension headers are unsupported; these messages have none in practice.
struct NDPFrame: Equatable {
  enum MessageType: UInt8 {
    case solicitation = 135
    case advertisement = 136
  }

  static let etherType: UInt16 = 0x86dd
  /// The minimum frame size: the Ethernet header, the IPv6 header and an NDP message without
  /// options.
  static let minByteCount = 14 + 40 + 24
  private static let icmp: UInt8 = 58
  /// Routers decrement the hop limit, so 255 proves an on-link sender (RFC 4861 §7.1).
  private static let hopLimit: UInt8 = 255
  private static let overrides: UInt8 = 0x20
  private static let router: UInt8 = 0x80
  private static let sourceOption: UInt8 = 1
  private static let targetOption: UInt8 = 2
  private static let allNodes: [UInt8] = [0xff, 0x02] + [UInt8](repeating: 0, count: 13) + [1]

  let kind: MessageType
  /// The target link-layer address option if present, otherwise the frame's source MAC.
  let hardware: HardwareAddress
  let source: IPAddress
  let target: IPAddress
  /// An advertisement without this flag makes hosts drop their default route through the target
  /// (RFC 4861 section 7.2.5). Neither this nor `unicastTo` is read from received frames.
  var isRouter = false
  /// The recipient of a solicitation, if not the solicited-node group.
  var unicastTo: HardwareAddress?

  /// An unsolicited advertisement to all nodes, with the override flag (RFC 4861 §7.2.6).
  static func announcement(of address: IPAddress, at hardware: HardwareAddress) -> NDPFrame {
    NDPFrame(kind: .advertisement, hardware: hardware, source: address, target: address)
  }

  /// A duplicate address probe (RFC 4862 §5.4.2). It has no source, so it updates no neighbor
  /// cache.
  static func probe(for address: IPAddress, from hardware: HardwareAddress) -> NDPFrame {
    NDPFrame(
      kind: .solicitation, hardware: hardware, source: .unspecified(.v6), target: address)
  }

  init(kind: MessageType, hardware: HardwareAddress, source: IPAddress, target: IPAddress) {
    self.kind = kind
    self.hardware = hardware
    self.source = source
    self.target = target
  }

  var bytes: [UInt8] {
    let destination: [UInt8]
    var message: [UInt8]
    switch kind {
    case .advertisement:
      destination = Self.allNodes
      message =
        [kind.rawValue, 0, 0, 0, Self.overrides | (isRouter ? Self.router : 0), 0, 0, 0]
        + target.bytes
        + [Self.targetOption, 1] + hardware.bytes
    case .solicitation:
      destination = unicastTo == nil ? SolicitedNodeGroups.group(of: target) : target.bytes
      message = [kind.rawValue, 0, 0, 0, 0, 0, 0, 0] + target.bytes
      if !source.isUnspecified { message += [Self.sourceOption, 1] + hardware.bytes }
    }
    let sum = InternetChecksum.ofSegment(
      message, protocolNumber: Self.icmp, source: source.bytes, destination: destination)
    message.replaceSubrange(2..<4, with: ByteOrder.network(sum))
    // The destination MAC is 33:33 followed by the last four bytes of the IPv6 multicast address
    // (RFC 2464 §7).
    let recipient: [UInt8] = unicastTo?.bytes ?? [0x33, 0x33] + destination[12...]
    return recipient + hardware.bytes + ByteOrder.network(Self.etherType)
      + [0x60, 0, 0, 0] + ByteOrder.network(UInt16(message.count)) + [Self.icmp, Self.hopLimit]
      + source.bytes + destination + message
  }

  /// Nil for other frames, and for those that are invalid under RFC 4861 §7.1.
  init?(_ frame: [UInt8]) {
    guard frame.count >= Self.minByteCount,
      ByteOrder.network(frame[...], at: 12) == Self.etherType, frame[20] == Self.icmp,
      frame[21] == Self.hopLimit, let kind = MessageType(rawValue: frame[54]), frame[55] == 0,
      let length = ByteOrder.network(frame[...], at: 18, as: UInt16.self), length >= 24,
      frame.count >= 54 + Int(length), let sender = HardwareAddress(bytes: frame[6..<12]),
      let source = IPAddress(bytes: frame[22..<38]), let target = IPAddress(bytes: frame[62..<78])
    else { return nil }
    let message = frame[54..<54 + Int(length)]
    let sum = InternetChecksum.ofSegment(
      Array(message), protocolNumber: Self.icmp, source: source.bytes,
      destination: Array(frame[38..<54]))
    guard sum == 0 else { return nil }
    self.kind = kind
    self.source = source
    self.target = target
    hardware = Self.targetHardware(in: message.dropFirst(24)) ?? sender
  }

  private static func targetHardware(in options: ArraySlice<UInt8>) -> HardwareAddress? {
    var rest = options
    while let type = rest.first, let units = rest.dropFirst().first, units > 0,
      rest.count >= Int(units) * 8
    {
      if type == targetOption, units == 1 {
        return HardwareAddress(bytes: rest.dropFirst(2).prefix(6))
      }
      rest = rest.dropFirst(Int(units) * 8)
    }
    return nil
  }

  /// The event for `address`, or nil if the frame is unrelated or was sent by this host.
  func event(about address: IPAddress, to ownHardware: HardwareAddress) -> NeighborEvent? {
    guard target == address, hardware != ownHardware else { return nil }
    switch kind {
    case .advertisement: return .claimed(by: hardware)
    case .solicitation:
      return source.isUnspecified ? .probed(by: hardware) : .requested(by: hardware)
    }
  }
}
