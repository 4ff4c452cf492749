/// Translates a rule's expressions by tracking which packet field each register holds.
struct NFTablesRuleParser {
  private typealias Operand = FirewallRule.Operand

  private var rule = FirewallRule()
  /// By the number of their first 32-bit register.
  private var registers: [(index: Int, operand: Operand)] = []

  /// - Parameter key: assigns a key to each chain and set that the rule refers to.
  static func parse(_ rule: NFTablesAttributes, key: (FirewallReference) -> Int) -> FirewallRule {
    var parser = NFTablesRuleParser()
    for expression in rule.list(4) where parser.rule.action == .next {  // NFTA_RULE_EXPRESSIONS
      parser.add(expression.text(1), expression.nested(2), key: key)
    }
    return parser.rule
  }

  private mutating func add(
    _ name: String, _ data: NFTablesAttributes, key: (FirewallReference) -> Int
  ) {
    switch name {
    case "counter", "log", "last", "flow_offload": break
    case "cmp": rule.conditions.append(comparison(data))
    case "payload": addPayload(data)
    case "meta": addMeta(data)
    case "ct": addConnectionTracking(data)
    case "bitwise": addBitwise(data)
    case "range": rule.conditions.append(range(data))
    case "lookup": addLookup(data, key: key)
    case "immediate" where data.number(1) == 0: rule.action = data.verdict(2, key: key)
    case "reject": rule.action = .drop
    // NFT_FIB_RESULT_ADDRTYPE of NFTA_FIB_F_DADDR.
    case "fib" where data.number(2) == 3 && data.number(3) == 2:
      store(Operand(.destinationType, length: 4), in: data.number(1))
    case "match":
      rule.conditions += XTablesParser(data[3] ?? [])
        .conditions(ofMatch: data.text(1), revision: data.number(2) ?? 0)
    case "target": rule.action = XTablesParser.action(ofTarget: data.text(1))
    case "immediate", "fib", "limit", "quota", "connlimit", "dynset", "exthdr", "rt", "socket",
      "numgen", "hash", "byteorder", "osf", "xfrm":
      addUnknown()
    // NFT_OBJECT_COUNTER always matches. NFT_OBJECT_SYNPROXY takes the packet.
    case "objref" where data.number(1) != 10: if data.number(1) != 1 { addUnknown() }
    default: rule.action = .divert
    }
  }

  /// Adds an expression that may end the rule, and may write to any register.
  private mutating func addUnknown() {
    rule.conditions.append(.unknown)
    registers = []
  }

  /// NFT_REG_1 to NFT_REG_4 overlay the 32-bit registers, which start at 8.
  private static func index(of register: Int) -> Int {
    register < 8 ? 4 * (register - 1) : register - 8
  }

  private static func words(_ operand: Operand) -> Int { (operand.length + 3) / 4 }

  private mutating func store(_ operand: Operand, in register: Int?) {
    guard let register, (1...16).contains(operand.length) else { return addUnknown() }
    let index = Self.index(of: register)
    registers.removeAll {
      $0.index < index + Self.words(operand) && index < $0.index + Self.words($0.operand)
    }
    registers.append((index, operand))
  }

  /// The first `length` bytes of a register.
  private func load(_ register: Int?, length: Int) -> Operand? {
    let index = register.map(Self.index)
    guard let whole = registers.first(where: { $0.index == index })?.operand,
      length <= 4 * Self.words(whole)
    else { return nil }
    var operand = Operand(whole.field, length: length, mask: whole.mask)
    operand.xor = whole.xor & .mask(bytes: length)
    return operand
  }

  /// NFTA_PAYLOAD_DREG, BASE, OFFSET and LEN. Without a DREG, it writes to the packet.
  private mutating func addPayload(_ data: NFTablesAttributes) {
    guard let register = data.number(1), let offset = data.number(3), let length = data.number(4)
    else {
      rule.action = .divert
      return
    }
    switch data.number(2) {
    case 1: store(Operand(.networkHeader(offset: offset), length: length), in: register)
    case 2: store(Operand(.transportHeader(offset: offset), length: length), in: register)
    default: addUnknown()
    }
  }

  /// By `enum nft_meta_keys`. Key 3 is the mark.
  private static let metaFields: [Int?: Operand] = [
    1: Operand(.etherType, length: 2), 3: Operand(.unknown, length: 4),
    4: Operand(.inputIndex, length: 4), 5: Operand(.outputIndex, length: 4),
    6: Operand(.inputName, length: 16), 7: Operand(.outputName, length: 16),
    15: Operand(.family, length: 1), 16: Operand(.transportProtocol, length: 1),
    19: Operand(.packetType, length: 1),
  ]

  /// NFTA_META_DREG and KEY.
  private mutating func addMeta(_ data: NFTablesAttributes) {
    guard let operand = Self.metaFields[data.number(2)] else { return addUnknown() }
    store(operand, in: data.number(1))
  }

  /// NFTA_CT_DREG, KEY (`enum nft_ct_keys`) and DIRECTION.
  private mutating func addConnectionTracking(_ data: NFTablesAttributes) {
    let (register, isOriginal) = (data.number(1), data[3]?.first == 0)
    switch (data.number(2), isOriginal) {
    case (0, _): store(Operand(.connectionState, length: 4), in: register)
    case (1, _): store(Operand(.direction, length: 1), in: register)
    case (2, _): store(Operand(.connectionStatus, length: 4), in: register)
    case (12, true): store(Operand(.originalPort, length: 2), in: register)
    case (20, true), (22, true):
      let family: FirewallRuleset.Family = data.number(2) == 20 ? .ip : .ip6
      rule.conditions.append(.equal(.family, .byte(family.rawValue)))
      store(Operand(.originalDestination, length: family == .ip ? 4 : 16), in: register)
    default: addUnknown()
    }
  }

  /// NFTA_BITWISE_SREG, DREG, MASK and XOR. Shifts have no mask.
  private mutating func addBitwise(_ data: NFTablesAttributes) {
    guard let mask = data.data(4), let xor = data.data(5),
      var operand = load(data.number(1), length: mask.count)
    else { return addUnknown() }
    operand.mask &= UInt128(leading: mask)
    operand.xor = operand.xor & UInt128(leading: mask) ^ UInt128(leading: xor)
    store(operand, in: data.number(2))
  }

  /// NFTA_CMP_SREG, OP and DATA.
  private func comparison(_ data: NFTablesAttributes) -> FirewallRule.Condition {
    guard let bytes = data.data(3), let operand = load(data.number(1), length: bytes.count)
    else { return .unknown }
    let value = UInt128(leading: bytes)
    return switch data.number(2) {
    case 0: .between(operand, value, value)
    case 1: .not(.between(operand, value, value))
    case 2: .not(.between(operand, value, .max))
    case 3: .between(operand, 0, value)
    case 4: .not(.between(operand, 0, value))
    case 5: .between(operand, value, .max)
    default: .unknown
    }
  }

  /// NFTA_RANGE_SREG, OP, FROM_DATA and TO_DATA.
  private func range(_ data: NFTablesAttributes) -> FirewallRule.Condition {
    guard let low = data.data(3), let high = data.data(4),
      let operand = load(data.number(1), length: low.count)
    else { return .unknown }
    return .between(operand, UInt128(leading: low), UInt128(leading: high))
      .inverted(if: data.number(2) == 1)
  }

  /// NFTA_LOOKUP_SET, SREG, DREG and FLAGS. A concatenation occupies consecutive registers.
  private mutating func addLookup(_ data: NFTablesAttributes, key: (FirewallReference) -> Int) {
    guard var index = data.number(2).map(Self.index), data.number(3) ?? 0 == 0 else {
      return addUnknown()
    }
    var operands: [Operand] = []
    while let operand = registers.first(where: { $0.index == index })?.operand {
      operands.append(operand)
      index += Self.words(operand)
    }
    let set = key(.set(data.text(1), fieldLengths: operands.map(\.length)))
    if data.number(3) == 0 {
      rule.action = .verdictMap(operands, set: set)
    } else {
      rule.conditions.append(.member(operands, set: set).inverted(if: data.hasFlag(1, in: 5)))
    }
  }
}

/// An object that a rule refers to, within the rule's table.
enum FirewallReference: Hashable {
  case chain(String)
  /// `fieldLengths` divides the set's key into fields. It may go on past the end of the key.
  case set(String, fieldLengths: [Int])
  case legacyChain(offset: Int)
}
