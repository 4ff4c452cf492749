internal import ClientProtocol
internal import Determinism
internal import JSONText
internal import RaftTypes

extension JSONReplyParser {
  /// Parses the response to `GET /v1/vip/history`.
  static func addressClaims(
    _ scanner: inout JSONScanner
  ) throws(JSONError) -> [VIPClaimHistory.Entry] {
    var claims: [VIPClaimHistory.Entry] = []
    try members(&scanner) { name, scanner throws(JSONError) in
      guard name == "claims" else { return false }
      try scanner.beginArray()
      while try scanner.nextElement() { claims.append(try claim(&scanner)) }
      return true
    }
    return claims
  }

  private static func claim(_ scanner: inout JSONScanner) throws(JSONError) -> VIPClaimHistory.Entry
  {
    var term = Term.zero
    var node = NodeID(0)
    var tier = FencingTier.none
    var claimed = LogTime.zero
    var held: LogTime?
    var released: LogTime?
    var downtime: TimeSpan?
    try members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "term": term = Term(try scanner.readUInt64())
      case "node": node = NodeID(try scanner.readUInt64())
      case "tier": tier = FencingTier(rawValue: try scanner.readString()) ?? .none
      case "claimed_ms": claimed = LogTime(milliseconds: try scanner.readUInt64())
      case "held_ms": held = try optionalNumber(&scanner).map { LogTime(milliseconds: $0) }
      case "downtime_ms": downtime = .milliseconds(min(try scanner.readUInt64(), .max / 1_000_000))
      case "released_ms": released = try optionalNumber(&scanner).map { LogTime(milliseconds: $0) }
      default: return false
      }
      return true
    }
    var entry = VIPClaimHistory.Entry(
      term: term, claim: VIPClaim(node: node, tier: tier, releaseDelay: .zero), claimedAt: claimed,
      heldAt: held, releasedAt: released)
    entry.downtime = downtime
    return entry
  }

  static func optionalText(_ scanner: inout JSONScanner) throws(JSONError) -> String? {
    try scanner.readNull() ? nil : try scanner.readString()
  }

  static func optionalNumber(_ scanner: inout JSONScanner) throws(JSONError) -> UInt64? {
    try scanner.readNull() ? nil : try scanner.readUInt64()
  }
}
