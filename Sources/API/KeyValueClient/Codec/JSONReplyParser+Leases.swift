internal import BinaryCodec
internal import ClientProtocol
internal import JSONText
internal import RaftTypes

extension JSONReplyParser {
  static func lease(_ scanner: inout JSONScanner) throws(JSONError) -> LeaseView {
    try leaseWithKeys(&scanner).lease
  }

  /// Parses a lease with one page of its keys. `more` is true if further pages follow.
  static func leaseWithKeys(
    _ scanner: inout JSONScanner
  ) throws(JSONError) -> (lease: LeaseView, more: Bool) {
    var (id, time, remaining) = (UInt64?.none, UInt64?.none, UInt64?.none)
    var (keys, more) = ([Bytes](), false)
    try members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "lease": id = try scanner.readUInt64()
      case "ttl_ms": time = try scanner.readUInt64()
      case "left_ms": remaining = try scanner.readUInt64()
      case "keys":
        try scanner.beginArray()
        while try scanner.nextElement() { keys.append(try keyValue(&scanner).key) }
      case "more": more = try scanner.readBool()
      default: return false
      }
      return true
    }
    let timeToLive = try required(time, "ttl_ms")
    let lease = LeaseView(
      id: LeaseID(try required(id, "lease")), timeToLive: timeToLive, left: remaining ?? timeToLive,
      keys: keys)
    return (lease, more)
  }

  static func leases(
    _ scanner: inout JSONScanner
  ) throws(JSONError) -> (leases: [LeaseView], more: Bool) {
    var (leases, more) = ([LeaseView](), false)
    try members(&scanner) { name, scanner throws(JSONError) in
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

  /// Parses the response to a lock or election request, in which `ttl_ms` may be absent.
  static func grant(_ scanner: inout JSONScanner) throws(JSONError) -> LockGrant {
    var (token, lease) = (UInt64?.none, UInt64?.none)
    try members(&scanner) { name, scanner throws(JSONError) in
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

  static func increment(_ scanner: inout JSONScanner) throws(JSONError) -> IncrementResponse {
    var (value, revision) = (Int?.none, UInt64?.none)
    try members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "value": value = try scanner.readInt()
      case "revision": revision = try scanner.readUInt64()
      default: return false
      }
      return true
    }
    return IncrementResponse(
      value: Int64(try required(value, "value")),
      revision: Revision(try required(revision, "revision")))
  }
}

/// The fencing token and lease of an acquired lock.
struct LockGrant: Hashable, Sendable {
  let token: Revision
  let lease: LeaseID
}
