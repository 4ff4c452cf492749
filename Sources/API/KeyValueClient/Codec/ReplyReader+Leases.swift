internal import BinaryCodec
internal import ClientProtocol
internal import JSONText
internal import RaftTypes

extension ReplyReader {
  static func lease(_ scanner: inout JSONScanner) throws(JSONFault) -> LeaseView {
    try leaseWithKeys(&scanner).lease
  }

  /// - Returns: with some of its keys, and whether there are more.
  static func leaseWithKeys(
    _ scanner: inout JSONScanner
  ) throws(JSONFault) -> (lease: LeaseView, more: Bool) {
    var (id, time, left) = (UInt64?.none, UInt64?.none, UInt64?.none)
    var (keys, more) = ([Bytes](), false)
    try members(&scanner) { name, scanner throws(JSONFault) in
      switch name {
      case "lease": id = try scanner.readUInt64()
      case "ttl_ms": time = try scanner.readUInt64()
      case "left_ms": left = try scanner.readUInt64()
      case "keys":
        try scanner.beginArray()
        while try scanner.nextElement() { keys.append(try keyValue(&scanner).key) }
      case "more": more = try scanner.readBool()
      default: return false
      }
      return true
    }
    let whole = try required(time, "ttl_ms")
    let lease = LeaseView(
      id: LeaseID(try required(id, "lease")), timeToLive: whole, left: left ?? whole, keys: keys)
    return (lease, more)
  }

  static func leases(
    _ scanner: inout JSONScanner
  ) throws(JSONFault) -> (leases: [LeaseView], more: Bool) {
    var (leases, more) = ([LeaseView](), false)
    try members(&scanner) { name, scanner throws(JSONFault) in
      switch name {
      case "more": more = try scanner.readBool()
      case "leases":
        try scanner.beginArray()
        while try scanner.nextElement() { leases.append(try lease(&scanner)) }
      default: return false
      }
      return true
    }
    return (leases, more)
  }

  /// Of a lock or an election; its `ttl_ms` may be missing.
  static func grant(_ scanner: inout JSONScanner) throws(JSONFault) -> LockGrant {
    var (token, lease) = (UInt64?.none, UInt64?.none)
    try members(&scanner) { name, scanner throws(JSONFault) in
      switch name {
      case "token": token = try scanner.readUInt64()
      case "lease": lease = try scanner.readUInt64()
      default: return false
      }
      return true
    }
    return LockGrant(
      token: Revision(try required(token, "token")), lease: LeaseID(try required(lease, "lease")))
  }

  static func sum(_ scanner: inout JSONScanner) throws(JSONFault) -> SumAnswer {
    var (value, revision) = (Int?.none, UInt64?.none)
    try members(&scanner) { name, scanner throws(JSONFault) in
      switch name {
      case "value": value = try scanner.readInt()
      case "revision": revision = try scanner.readUInt64()
      default: return false
      }
      return true
    }
    return SumAnswer(
      value: Int64(try required(value, "value")),
      revision: Revision(try required(revision, "revision")))
  }
}

/// What proves that one has a lock.
struct LockGrant: Hashable, Sendable {
  let token: Revision
  let lease: LeaseID
}
