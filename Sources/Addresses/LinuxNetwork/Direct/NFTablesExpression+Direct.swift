import Determinism

extension NFTablesExpression {
  /// Stores the register as the packet's mark.
  static let storeMark = Self(
    "meta", [(2, number(MetaKey.mark.rawValue)), (3, register(after: 0))])

  static func setMark(_ mark: UInt32) -> [Self] { [.load(ByteOrder.host(mark)), .storeMark] }

  static func load(_ meta: MetaKey, after: Int) -> Self {
    Self("meta", [(1, register(after: after)), (2, number(meta.rawValue))])
  }

  /// Matches a TCP packet that has any of the flags.
  static func anyTCPFlag(_ flags: UInt8) -> [Self] {
    [
      .load(MetaKey.transport), .compare(.equal, [6]), .load(.transport, offset: 13, count: 1),
      .mask([flags]), .compare(.unequal, [0]),
    ]
  }

  /// Adds the register to the set, or restarts its timeout. Does not match if the set is full.
  /// - Parameter timeout: zero means the set's default.
  static func update(_ set: String, timeout: TimeSpan = .zero) -> Self {
    let milliseconds = ByteOrder.network(timeout.milliseconds)
    return Self(
      "dynset",
      [(1, text(set)), (3, number(1)), (4, register(after: 0)), (6, .bytes(milliseconds))])
  }

  static func delete(from set: String) -> Self {
    Self("dynset", [(1, text(set)), (3, number(2)), (4, register(after: 0))])
  }

  /// Sends a copy of the packet to the next hop in the register. Not available in an inet table.
  static let duplicate = Self("dup", [(1, register(after: 0))])

  /// Only an inet table has the family-independent `rejectAsUnreachable`.
  static func reject(unreachableCode code: UInt8) -> Self {
    Self("reject", [(1, number(0)), (2, .bytes([code]))])
  }

  static func limit(perSecond rate: UInt64) -> Self {
    Self(
      "limit",
      [
        (1, .bytes(ByteOrder.network(rate))), (2, .bytes(ByteOrder.network(UInt64(1)))),
        (3, number(UInt32(rate))),
      ])
  }

  static func jump(to chain: String) -> Self { verdict(-3, to: chain) }  // NFT_JUMP
}
