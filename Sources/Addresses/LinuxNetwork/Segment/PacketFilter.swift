import Glibc
import NetworkTypes

/// A classic BPF socket filter (linux/filter.h). The kernel drops unrelated frames before they
/// reach the socket, so vipguard does not have to process the host's other traffic.
struct PacketFilter: Equatable {
  /// One classic BPF instruction (`struct sock_filter`).
  struct Instruction: Equatable {
    let code: UInt16
    var ifTrue: UInt8 = 0
    var ifFalse: UInt8 = 0
    let value: UInt32

    var bytes: [UInt8] { ByteOrder.host(code) + [ifTrue, ifFalse] + ByteOrder.host(value) }
  }

  private enum Opcode {
    static let loadWord: UInt16 = 0x20  // BPF_LD | BPF_W | BPF_ABS
    static let loadByte: UInt16 = 0x30  // BPF_LD | BPF_B | BPF_ABS
    static let loadHalf: UInt16 = 0x28  // BPF_LD | BPF_H | BPF_ABS
    static let loadIndexed: UInt16 = 0x40  // BPF_LD | BPF_W | BPF_IND
    static let loadConstant: UInt16 = 0x00  // BPF_LD | BPF_IMM
    static let setIndex: UInt16 = 0x01  // BPF_LDX | BPF_IMM
    static let and: UInt16 = 0x54  // BPF_ALU | BPF_AND | BPF_K
    static let copyToIndex: UInt16 = 0x07  // BPF_MISC | BPF_TAX
    static let jumpIfGreater: UInt16 = 0x25  // BPF_JMP | BPF_JGT | BPF_K
    static let jumpIfAtLeast: UInt16 = 0x35  // BPF_JMP | BPF_JGE | BPF_K
    static let jumpIfEqual: UInt16 = 0x15  // BPF_JMP | BPF_JEQ | BPF_K
    static let returnValue: UInt16 = 0x06  // BPF_RET | BPF_K
  }

  let instructions: [Instruction]

  /// Accepts ARP frames whose sender or target is the address, and NDP messages that target it. The
  /// socket already filters by Ethernet type.
  init(for address: IPAddress) {
    let accept = Instruction(code: Opcode.returnValue, value: UInt32(Limits.frame))
    let words = stride(from: 0, to: address.bytes.count, by: 4).map {
      ByteOrder.network(address.bytes[...], at: $0, as: UInt32.self) ?? 0
    }
    var program: [Instruction] = []
    switch address.family {
    case .v4:
      program += Self.test(Opcode.loadWord, at: 28, is: words[0], elseSkip: 1)
      program.append(accept)
      program += Self.test(Opcode.loadWord, at: 38, is: words[0], elseSkip: 1)
    case .v6:
      // Each failed comparison jumps to the last instruction (index 14), which rejects the frame.
      program += Self.test(Opcode.loadByte, at: 20, is: 58, elseSkip: 12)
      program.append(.init(code: Opcode.loadByte, ifTrue: 0, ifFalse: 0, value: 54))
      program.append(.init(code: Opcode.jumpIfEqual, ifTrue: 1, ifFalse: 0, value: 135))
      program.append(.init(code: Opcode.jumpIfEqual, ifTrue: 0, ifFalse: 9, value: 136))
      for (index, word) in words.enumerated() {
        program += Self.test(
          Opcode.loadWord, at: UInt32(62 + index * 4), is: word, elseSkip: UInt8(7 - index * 2))
      }
    }
    instructions = program + [accept, Self.reject]
  }

  /// Accepts ARP frames from the addresses and all ARP probes, or neighbor advertisements for the
  /// addresses. It compares only their last four bytes, and merges many addresses into ranges, so
  /// other frames may pass too.
  init(claimsOf addresses: [IPAddress], family: IPAddress.Family) {
    var program: [Instruction] = []
    if family == .v6 {
      program += Self.test(Opcode.loadByte, at: 20, is: 58, elseSkip: 2)
      program += [
        .init(code: Opcode.loadByte, value: 54),
        .init(code: Opcode.jumpIfEqual, ifTrue: 1, value: 136), Self.reject,
      ]
    } else if !addresses.isEmpty {
      program += Self.test(Opcode.loadWord, at: 28, is: 0, elseSkip: 1) + [Self.accept]
    }
    instructions = program + Self.accept(addresses, lastWordAt: family == .v4 ? 28 : 74)
  }

  /// Accepts TCP SYNs that were sent to this host's MAC address, and roughly to the addresses.
  init(synsTo addresses: [IPAddress], family: IPAddress.Family) {
    func require(_ value: UInt8) -> [Instruction] {
      [.init(code: Opcode.jumpIfEqual, ifTrue: 1, value: UInt32(value)), Self.reject]
    }
    func loadByte(_ offset: Int) -> Instruction {
      .init(code: Opcode.loadByte, value: UInt32(SYNFrame.ethernetBytes + offset))
    }
    // SKF_AD_PKTTYPE is PACKET_HOST.
    var program = [Instruction(code: Opcode.loadWord, value: 0xffff_f004)] + require(0)
    program += [loadByte(family.protocolOffset)] + require(SYNFrame.tcp)
    program.append(loadByte(family.headerBytes + SYNFrame.flagsOffset))
    program.append(.init(code: Opcode.and, value: UInt32(SYNFrame.flags.mask)))
    program += require(SYNFrame.flags.value)
    let offset = SYNFrame.ethernetBytes + family.headerBytes - 4
    instructions = program + Self.accept(addresses, lastWordAt: UInt32(offset))
  }

  private static func accept(_ addresses: [IPAddress], lastWordAt offset: UInt32) -> [Instruction] {
    var program = [Instruction(code: Opcode.loadWord, value: offset)]
    let words = addresses.compactMap {
      ByteOrder.network($0.bytes.suffix(4), at: 0, as: UInt32.self)
    }.sorted()
    let width = words.count / Limits.filterRanges + 1
    for start in stride(from: 0, to: words.count, by: width) {
      let last = words[min(start + width, words.count) - 1]
      program += [
        .init(code: Opcode.jumpIfAtLeast, ifFalse: 2, value: words[start]),
        .init(code: Opcode.jumpIfGreater, ifTrue: 1, value: last), Self.accept,
      ]
    }
    return program + [Self.reject]
  }

  /// Rejects the netlink notifications that requests from `port` cause.
  init(notificationsExceptFrom port: UInt32) {
    instructions = Self.rejectSender(port) + [Self.accept]
  }

  /// Also rejects the rtnetlink notifications that name no sender: those about local routes, which
  /// only accompany an address, and RTM_NEWADDR for an IPv6 address of `owner`.
  init(routeNotificationsExceptFrom port: UInt32, owner: GuardID?) {
    // BPF loads in network byte order, but netlink headers are in host byte order.
    func type(_ type: UInt16, elseSkip: UInt8) -> [Instruction] {
      Self.test(Opcode.loadHalf, at: 4, is: UInt32(type.bigEndian), elseSkip: elseSkip)
    }
    var program = Self.rejectSender(port)
    for route: UInt16 in [24, 25] {  // RTM_NEWROUTE, RTM_DELROUTE with RT_TABLE_LOCAL
      program += type(route, elseSkip: 3)
      program += Self.test(Opcode.loadByte, at: 20, is: 255, elseSkip: 1) + [Self.reject]
    }
    if let owner {
      program += type(ConfiguredAddress.newAddress, elseSkip: 8)
      // SKF_AD_NLATTR finds the offset of IFA_RT_PRIORITY (9) after the 24 bytes of headers.
      program += [
        .init(code: Opcode.loadConstant, value: 24), .init(code: Opcode.setIndex, value: 9),
        .init(code: Opcode.loadWord, value: 0xffff_f00c),
        .init(code: Opcode.jumpIfEqual, ifTrue: 4, value: 0),
        .init(code: Opcode.copyToIndex, value: 0),
      ]
      program += Self.test(Opcode.loadIndexed, at: 4, is: owner.port.bigEndian, elseSkip: 1)
      program.append(Self.reject)
    }
    instructions = program + [Self.accept]
  }

  static let all = Self(instructions: [accept])

  private init(instructions: [Instruction]) { self.instructions = instructions }

  private static let accept = Instruction(code: Opcode.returnValue, value: .max)
  private static let reject = Instruction(code: Opcode.returnValue, value: 0)

  private static func rejectSender(_ port: UInt32) -> [Instruction] {
    test(Opcode.loadWord, at: 12, is: port.bigEndian, elseSkip: 1) + [reject]
  }

  private static func test(
    _ load: UInt16, at offset: UInt32, is value: UInt32, elseSkip: UInt8
  ) -> [Instruction] {
    [
      .init(code: load, ifTrue: 0, ifFalse: 0, value: offset),
      .init(code: Opcode.jumpIfEqual, ifTrue: 0, ifFalse: elseSkip, value: value),
    ]
  }

  /// SO_ATTACH_FILTER takes a `struct sock_fprog`: a count, and a pointer to the instructions.
  func attach(to descriptor: Int32) throws(NetworkError) {
    let program = instructions.flatMap(\.bytes)
    let code = program.withUnsafeBytes { program in
      let count = ByteOrder.host(UInt16(instructions.count))
      let padding = [UInt8](repeating: 0, count: MemoryLayout<UInt>.size - count.count)
      let description = count + padding + ByteOrder.host(UInt(bitPattern: program.baseAddress))
      return setsockopt(
        descriptor, SOL_SOCKET, SO_ATTACH_FILTER, description, socklen_t(description.count))
    }
    guard code == 0 else { throw .system("filter frames", errno) }
  }
}
