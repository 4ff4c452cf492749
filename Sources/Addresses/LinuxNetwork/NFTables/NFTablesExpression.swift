/// One step of an nf_tables rule: a name and its attributes (linux/netfilter/nf_tables.h, `enum
/// nft_expr_attributes`). All numbers are in network order; every value goes through register 1.
struct NFTablesExpression: Sendable {
  private static let register: [UInt8] = ByteOrder.network(UInt32(1))  // NFT_REG_1

  /// Packet metadata that a rule can load (`enum nft_meta_keys`).
  enum MetaKey: UInt32 {
    case length = 0  // NFT_META_LEN
    case protocolNumber = 1  // NFT_META_PROTOCOL: the Ethernet type
    case mark = 3  // NFT_META_MARK
    case inputIndex = 4  // NFT_META_IIF
    case inputName = 6  // NFT_META_IIFNAME
    case outputName = 7  // NFT_META_OIFNAME
    case inputType = 8  // NFT_META_IIFTYPE
    case outputType = 9  // NFT_META_OIFTYPE
    case family = 15  // NFT_META_NFPROTO
    case transport = 16  // NFT_META_L4PROTO
    case inputKind = 26  // NFT_META_IIFKIND
    case outputKind = 27  // NFT_META_OIFKIND
    case wallClock = 30  // NFT_META_TIME_NS, kernel 5.4
  }

  /// The packet header that a payload offset is relative to (`enum nft_payload_bases`).
  enum PayloadBase: UInt32 {
    case network = 1
    case transport = 2
  }

  /// `enum nft_cmp_ops`. Values compare as bytes, so numbers must be in network order.
  enum Comparison: UInt32 {
    case equal = 0
    case unequal = 1
    case less = 2
    case atLeast = 5
  }

  let name: String
  private let attributes: [(type: UInt16, value: AttributeValue)]

  enum AttributeValue: Sendable {
    case bytes([UInt8])
    case nest([(type: UInt16, value: AttributeValue)])
  }

  init(_ name: String, _ attributes: [(type: UInt16, value: AttributeValue)]) {
    self.name = name
    self.attributes = attributes
  }

  static func load(_ meta: MetaKey) -> NFTablesExpression {
    NFTablesExpression("meta", [(1, .bytes(register)), (2, number(meta.rawValue))])
  }

  /// Loads `count` bytes from a packet header into the register.
  /// - Parameter after: the byte offset in the register at which to store them, a multiple of four.
  ///   Earlier bytes are preserved.
  static func load(_ header: PayloadBase, offset: Int, count: Int, after: Int = 0)
    -> NFTablesExpression
  {
    NFTablesExpression(
      "payload",
      [
        (1, register(after: after)), (2, number(header.rawValue)), (3, number(UInt32(offset))),
        (4, number(UInt32(count))),
      ])
  }

  /// Matches if the comparison of the register with `value` holds.
  static func compare(_ comparison: Comparison, _ value: [UInt8]) -> NFTablesExpression {
    NFTablesExpression(
      "cmp",
      [(1, .bytes(register)), (2, number(comparison.rawValue)), (3, .nest([(1, .bytes(value))]))])
  }

  /// Matches if the register's value is in the set.
  static func member(of set: String) -> NFTablesExpression {
    NFTablesExpression("lookup", [(1, text(set)), (2, .bytes(register))])
  }

  static func notMember(of set: String) -> NFTablesExpression {
    NFTablesExpression("lookup", [(1, text(set)), (2, .bytes(register)), (5, number(1))])
  }

  /// Jumps to the chain that a verdict map has for the register's value, if any.
  static func dispatch(by map: String) -> NFTablesExpression {
    NFTablesExpression("lookup", [(1, text(map)), (2, .bytes(register)), (3, number(0))])
  }

  /// Adds the register's value to a set from `addPacketSet`. Does not match if the set is full.
  static func insert(into set: String) -> NFTablesExpression {
    NFTablesExpression("dynset", [(1, text(set)), (3, number(0)), (4, .bytes(register))])
  }

  /// Clears the register's bits that are not in `bits`.
  static func mask(_ bits: [UInt8]) -> NFTablesExpression {
    bitwise(and: bits, xor: bits.map { _ in 0 })
  }

  static func setBits(_ bits: [UInt8]) -> NFTablesExpression {
    bitwise(and: bits.map(~), xor: bits)
  }

  private static func bitwise(and: [UInt8], xor: [UInt8]) -> NFTablesExpression {
    NFTablesExpression(
      "bitwise",
      [
        (1, .bytes(register)), (2, .bytes(register)), (3, number(UInt32(and.count))),
        (4, .nest([(1, .bytes(and))])), (5, .nest([(1, .bytes(xor))])),
      ])
  }

  /// The bits of `ct state`.
  enum FlowState: UInt32 {
    case invalid = 1
    case established = 2
    case untracked = 64

    var match: [NFTablesExpression] { [.load(.state), .compare(.equal, ByteOrder.host(rawValue))] }
  }

  /// Connection tracking fields (`enum nft_ct_keys`).
  enum ConntrackKey: UInt32 {
    case state = 0
    case direction = 1
    case destinationPort = 12
    case destinationV4 = 20
    case destinationV6 = 22
  }

  /// Loads a connection-tracking field. Addresses and ports are those of the original direction,
  /// before NAT.
  static func load(_ key: ConntrackKey) -> NFTablesExpression {
    let direction: [(type: UInt16, value: AttributeValue)] =
      key == .state || key == .direction ? [] : [(3, .bytes([0]))]
    return NFTablesExpression("ct", [(1, .bytes(register)), (2, number(key.rawValue))] + direction)
  }

  static func load(_ value: [UInt8], after: Int = 0) -> NFTablesExpression {
    NFTablesExpression(
      "immediate", [(1, register(after: after)), (2, .nest([(1, .bytes(value))]))])
  }

  /// Replaces the register's first `count` bytes by their Jenkins hash.
  static func hash(count: Int, modulo: Int, seed: UInt32) -> NFTablesExpression {
    NFTablesExpression(
      "hash",
      [
        (1, .bytes(register)), (2, .bytes(register)), (3, number(UInt32(count))),
        (4, number(UInt32(modulo))), (5, number(seed)),
      ])
  }

  /// Replaces the register by its value in an anonymous map of the same batch.
  static func map(id: UInt32) -> NFTablesExpression {
    let name = text(NFTablesBatch.anonymousMap)
    return NFTablesExpression(
      "lookup", [(1, name), (2, .bytes(register)), (3, .bytes(register)), (4, number(id))])
  }

  /// Applies DNAT. The register must contain the new destination address followed by the new port.
  static func translateDestination(family: UInt8, addressLength: Int) -> NFTablesExpression {
    NFTablesExpression(
      "nat",
      [
        (1, number(1)), (2, number(UInt32(family))), (3, .bytes(register)),
        (5, register(after: addressLength)),
      ])
  }

  /// SNAT to the address in the register. The kernel keeps the source port if it is free.
  /// - Parameter portsAfter: the register offsets of the only port that may be used, or of the
  ///   first and the last.
  static func translateSource(family: UInt8, portsAfter: [Int] = []) -> NFTablesExpression {
    let port = zip([5, 6] as [UInt16], portsAfter).map { (type: $0, value: register(after: $1)) }
    return NFTablesExpression(
      "nat", [(1, number(0)), (2, number(UInt32(family))), (3, .bytes(register))] + port)
  }

  static let rejectWithReset = NFTablesExpression("reject", [(1, number(1))])
  /// ICMP or ICMPv6 "port unreachable".
  static let rejectAsUnreachable = NFTablesExpression("reject", [(1, number(2)), (2, .bytes([1]))])

  /// Returns the register located `bytes` bytes into register 1. The 16-byte register 1 overlaps
  /// the 4-byte registers that start at NFT_REG32_00 (number 8).
  static func register(after bytes: Int) -> AttributeValue {
    bytes == 0 ? .bytes(register) : number(UInt32(8 + bytes / 4))
  }

  /// Converts the 64-bit value in the register from host to network byte order.
  static let hostToNetwork = NFTablesExpression(
    "byteorder",
    [
      (1, .bytes(register)), (2, .bytes(register)), (3, number(1)), (4, number(8)), (5, number(8)),
    ])

  /// `ct status dnat`: the bit IPS_DST_NAT of NFT_CT_STATUS, which is set in both directions.
  static let isDestinationTranslated: [NFTablesExpression] = [
    NFTablesExpression("ct", [(1, .bytes(register)), (2, number(2))]),
    mask(ByteOrder.host(UInt32(0x20))),
    compare(.unequal, [0, 0, 0, 0]),
  ]

  /// Counts matching packets, for operators who list the ruleset.
  static let count = NFTablesExpression("counter", [])

  /// `fib daddr . iif oif`: loads zero unless the packet would be routed back where it came from.
  static let loadReturnRoute = NFTablesExpression(
    "fib", [(1, .bytes(register)), (2, number(1)), (3, number(2 | 8))])

  static let drop = verdict(0, to: nil)  // NF_DROP
  static let accept = verdict(1, to: nil)  // NF_ACCEPT
  static let leaveChain = verdict(-5, to: nil)  // NFT_RETURN

  /// Exempts the packet from connection tracking, and therefore from NAT.
  static let untrack = NFTablesExpression("notrack", [])

  static func go(to chain: String) -> NFTablesExpression { verdict(-4, to: chain) }  // NFT_GOTO

  static func verdict(_ code: Int32, to chain: String?) -> NFTablesExpression {
    var verdict: [(type: UInt16, value: AttributeValue)] = [(1, .bytes(ByteOrder.network(code)))]
    if let chain { verdict.append((2, text(chain))) }
    // A verdict is an immediate value written to register 0 (NFT_REG_VERDICT).
    return NFTablesExpression("immediate", [(1, number(0)), (2, .nest([(2, .nest(verdict))]))])
  }

  static func number(_ value: UInt32) -> AttributeValue { .bytes(ByteOrder.network(value)) }
  static func text(_ value: String) -> AttributeValue { .bytes(Array(value.utf8) + [0]) }

  /// Appends this expression to a rule's expression list, as an NFTA_LIST_ELEM containing
  /// NFTA_EXPR_NAME and NFTA_EXPR_DATA.
  func write(into message: inout NetlinkMessage) {
    message.nest(1) { element in
      element.attribute(1, name)
      element.nest(2) { Self.write(attributes, into: &$0) }
    }
  }

  private static func write(
    _ attributes: [(type: UInt16, value: AttributeValue)], into message: inout NetlinkMessage
  ) {
    for (type, value) in attributes {
      switch value {
      case .bytes(let bytes): message.attribute(type, bytes)
      case .nest(let inner): message.nest(type) { write(inner, into: &$0) }
      }
    }
  }
}
