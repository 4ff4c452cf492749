/// Translates the matches and targets that iptables-nft and iptables-legacy share. Their options
/// are C structures in host byte order (linux/netfilter/xt_*.h).
struct XTablesParser {
  typealias Condition = FirewallRule.Condition

  private let options: ArraySlice<UInt8>

  init(_ options: ArraySlice<UInt8>) { self.options = options }

  static func action(ofTarget name: String) -> FirewallRule.Action {
    switch name {
    case "REJECT": .drop
    case "LOG", "NFLOG", "AUDIT", "TRACE", "MARK", "CONNMARK", "SECMARK", "CONNSECMARK", "TCPMSS",
      "CHECKSUM", "CLASSIFY", "DSCP", "TOS", "SET":
      .next
    default: .divert
    }
  }

  func conditions(ofMatch name: String, revision: Int) -> [Condition] {
    switch (name, revision, options.count) {
    case ("comment", _, _): []
    case ("tcp", 0, 12...): tcp
    case ("udp", 0, 9...): ports(inversions: byte(8))
    case ("multiport", 1, 48...): [multiport]
    case ("conntrack", 3, 162...): conntrack
    case ("state", 0, 4...):
      [Self.hasAny(ByteOrder.host(options, at: 0) ?? 0, in: .connectionState)]
    case ("addrtype", 1, 8...): addressType
    default: [.unknown]
    }
  }

  private func byte(_ offset: Int) -> UInt8 { ByteOrder.host(options, at: offset) ?? 0 }
  private func short(_ offset: Int) -> UInt16 { ByteOrder.host(options, at: offset) ?? 0 }

  private func port(_ field: FirewallRule.Field, from low: Int, to high: Int) -> Condition {
    .between(.init(field, length: 2), .port(short(low)), .port(short(high)))
  }

  private static func hasAny(_ bits: UInt32, in field: FirewallRule.Field) -> Condition {
    .not(.equal(field, 0, mask: .word(bits)))
  }

  private func ports(inversions: UInt8) -> [Condition] {
    [
      port(.transportHeader(offset: 0), from: 0, to: 2).inverted(if: inversions & 1 != 0),
      port(.transportHeader(offset: 2), from: 4, to: 6).inverted(if: inversions & 2 != 0),
    ]
  }

  /// `struct xt_tcp`: two port ranges, an option, a flag mask, flags and inversions.
  private var tcp: [Condition] {
    let flags = Condition.between(
      .init(.transportHeader(offset: 13), length: 1, mask: .byte(byte(9))), .byte(byte(10)),
      .byte(byte(10)))
    return ports(inversions: byte(11)) + [flags.inverted(if: byte(11) & 4 != 0)]
      + (byte(8) == 0 ? [] : [.unknown])
  }

  /// `struct xt_multiport_v1`: a side, a count, 15 ports, 15 start-of-range flags, an inversion.
  private var multiport: Condition {
    let offsets = byte(0) == 0 ? [0] : byte(0) == 1 ? [2] : [0, 2]
    var ranges: [Condition] = []
    var first = 0
    while first < min(Int(byte(1)), 15) {
      let last = byte(32 + first) == 0 ? first : first + 1
      ranges += offsets.map {
        port(.transportHeader(offset: $0), from: 2 + 2 * first, to: 2 + 2 * last)
      }
      first = last + 1
    }
    return .any(ranges).inverted(if: byte(47) != 0)
  }

  /// `struct xt_conntrack_mtinfo3`. Bit 13 of its flags only records the spelling `-m state`.
  private var conntrack: [Condition] {
    (0..<13).filter { short(146) >> $0 & 1 != 0 }
      .map { conntrackOption($0).inverted(if: short(148) >> $0 & 1 != 0) }
  }

  private func conntrackOption(_ bit: Int) -> Condition {
    switch bit {
    case 0:
      // The states SNAT and DNAT are bits of the connection's status.
      let states = UInt32(short(150))
      return .any([
        Self.hasAny(states & 0xf | states >> 2 & 0x40, in: .connectionState),
        Self.hasAny(states >> 2 & 0x30, in: .connectionStatus),
      ])
    case 3:
      return .equal(
        .originalDestination, UInt128(leading: options.dropFirst(32)),
        mask: UInt128(leading: options.dropFirst(48)))
    case 6: return Self.hasAny(UInt32(short(152)), in: .connectionStatus)
    case 9: return port(.originalPort, from: 140, to: 156)
    default: return .unknown
    }
  }

  /// `struct xt_addrtype_info_v1`: bitmaps of RTN_ types for source and destination, and flags.
  private var addressType: [Condition] {
    let flags: UInt32 = ByteOrder.host(options, at: 4) ?? 0
    guard short(0) == 0, short(2) != 0, flags & ~2 == 0 else { return [.unknown] }
    let types = (0..<UInt32(16)).filter { short(2) >> $0 & 1 != 0 }
    // For IPv6, UNICAST includes local addresses, and several types must all match.
    guard types.count == 1, types != [1] else { return [.unknown] }
    return types.map { .equal(.destinationType, .word($0)).inverted(if: flags != 0) }
  }
}
