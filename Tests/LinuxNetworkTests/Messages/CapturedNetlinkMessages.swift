/// Netlink messages sent by ip 6.1, each documented with its command. Captured on
/// x86-64 with `strace -e write=all`; sequence numbers are as it sent them.
enum CapturedNetlinkMessages {
  /// `ip address replace 10.77.0.100/32 dev eth0 valid_lft 6 preferred_lft 6 noprefixroute`
  static let setAddress = bytes(
    """
    4400000014000505426f016b000000000220000003000000080002000a4d0064080008000002000008000100
    0a4d00641400060006000000060000000000000000000000
    """)

  /// `ip address replace fd77::100/128 dev eth0 valid_lft 6 preferred_lft 0 noprefixroute
  /// nodad`
  static let setAddress6 = bytes(
    """
    5c00000014000505426f016b000000000a8000000300000014000200fd770000000000000000000000000100
    080008000202000014000100fd77000000000000000000000000010014000600000000000600000000000000
    00000000
    """)

  /// `ip address delete 10.77.0.100/32 dev eth0`
  static let removeAddress = bytes(
    """
    2800000015000500426f016b000000000220000003000000080002000a4d0064080001000a4d0064
    """)

  private static func bytes(_ hexadecimal: String) -> [UInt8] {
    let digits = hexadecimal.compactMap(\.hexDigitValue)
    return stride(from: 0, to: digits.count, by: 2).map {
      UInt8(digits[$0] << 4 | digits[$0 + 1])
    }
  }
}
