/// A rule of nftables or iptables, reduced to what decides whether a packet passes.
struct FirewallRule: Hashable {
  enum Field: Hashable {
    case networkHeader(offset: Int)
    case transportHeader(offset: Int)
    case family, etherType, transportProtocol, packetType, destinationType
    case inputIndex, inputName, outputIndex, outputName
    case connectionState, connectionStatus, direction, originalDestination, originalPort
    case unknown
  }

  /// The value `field & mask ^ xor`.
  struct Operand: Hashable {
    let field: Field
    let length: Int
    var mask: UInt128
    var xor: UInt128 = 0

    init(_ field: Field, length: Int, mask: UInt128 = .max) {
      (self.field, self.length, self.mask) = (field, length, mask & .mask(bytes: length))
    }
  }

  enum Condition: Hashable {
    case between(Operand, UInt128, UInt128)
    case member([Operand], set: Int)
    case any([Condition])
    indirect case not(Condition)
    case unknown

    static func equal(_ field: Field, _ value: UInt128, mask: UInt128 = .max) -> Condition {
      .between(Operand(field, length: 16, mask: mask), value & mask, value & mask)
    }

    func inverted(if isInverted: Bool) -> Condition { isInverted ? .not(self) : self }
  }

  /// Chains and sets are identified by their keys in `FirewallRuleset`.
  enum Action: Hashable {
    case next, accept, drop, `return`
    case jump(Int)
    case goto(Int)
    case verdictMap([Operand], set: Int)
    /// May rewrite, redirect or untrack the packet, so that the rest of its path is unknown.
    case divert
  }

  var conditions: [Condition] = []
  var action = Action.next
}
