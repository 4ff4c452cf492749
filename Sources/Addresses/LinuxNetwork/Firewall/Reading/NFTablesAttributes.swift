/// The attributes of an nf_tables object, by their numbers in linux/netfilter/nf_tables.h.
struct NFTablesAttributes {
  private let all: [NetlinkReply.Attribute]

  init(_ bytes: ArraySlice<UInt8>) { all = NetlinkReply.attributes(in: bytes) }
  init(_ reply: NetlinkReply) { all = reply.attributes(after: 4) }

  subscript(type: UInt16) -> ArraySlice<UInt8>? { all[payload: type] }

  func nested(_ type: UInt16) -> NFTablesAttributes { NFTablesAttributes(self[type] ?? []) }

  func list(_ type: UInt16) -> [NFTablesAttributes] {
    nested(type).all.map { NFTablesAttributes($0.payload) }
  }

  /// A signed 32-bit integer.
  func number(_ type: UInt16) -> Int? { all[number: type].map { Int(Int32(bitPattern: $0)) } }

  func hasFlag(_ flags: Int, in type: UInt16) -> Bool { (number(type) ?? 0) & flags != 0 }

  func text(_ type: UInt16) -> String { all[text: type] ?? "" }

  /// A nested NFTA_DATA_VALUE.
  func data(_ type: UInt16) -> ArraySlice<UInt8>? { nested(type)[1] }

  /// A nested NFTA_DATA_VERDICT.
  func verdict(_ type: UInt16, key: (FirewallReference) -> Int) -> FirewallRule.Action {
    let verdict = nested(type).nested(2)
    return switch verdict.number(1) {
    case 0: .drop
    case 1: .accept
    case -1, -2: .next  // NFT_CONTINUE, NFT_BREAK
    case -3: .jump(key(.chain(verdict.text(2))))
    case -4: .goto(key(.chain(verdict.text(2))))
    case -5: .return
    default: .divert
    }
  }
}
