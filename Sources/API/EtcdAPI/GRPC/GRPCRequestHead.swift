internal import ClientServices
internal import Glibc

/// The headers of a connection's latest gRPC request. Parsing a valid request allocates only if its
/// token differs from the previous one. HTTP/2 header names are always lowercase.
struct GRPCRequestHead {
  private(set) var isPost = false
  private(set) var isGRPC = false
  private(set) var needsLeader = false
  /// Whether the caller is etcd's Go client.
  private(set) var isClientV3 = false
  /// The `grpc-encoding` of the messages, or nil if they are uncompressed.
  private(set) var encoding: String?
  private(set) var methodIndex: Int?
  private(set) var pathCount = 0
  private var unknownPath = ""
  private var hasTimeout = false
  private var milliseconds: UInt32?
  private var hasToken = false
  private var lastToken: (text: [UInt8], credential: Credential)?

  private static let paths = RPCMethods.all.map { Array($0.path.utf8) }

  /// Prepares for the next request.
  mutating func reset() {
    let token = lastToken.take()
    self = GRPCRequestHead()
    lastToken = token
  }

  mutating func add(name: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer) {
    switch name.count {
    case 5 where name.equals(":path"):
      pathCount += 1
      // The most frequent methods come first.
      methodIndex = Self.paths.firstIndex { value.equals(bytes: $0) }
      if methodIndex == nil { unknownPath = String(decoding: value, as: UTF8.self) }
    case 5 where name.equals("token"): setToken(value)
    case 7 where name.equals(":method"): isPost = value.equals("POST")
    case 9 where name.equals("hasleader"): needsLeader = value.equals("true")
    case 12 where name.equals("content-type"): isGRPC = value.hasPrefix("application/grpc")
    case 12 where name.equals("grpc-timeout"):
      (hasTimeout, milliseconds) = (true, Self.parseTimeout(value))
    case 13 where name.equals("grpc-encoding"):
      encoding = value.equals("identity") ? nil : String(decoding: value, as: UTF8.self)
    case 13 where name.equals("authorization"): if !hasToken { setToken(value) }
    case 18 where name.equals("client-api-version"): isClientV3 = true
    default: break
    }
  }

  /// etcd clients send their token in either the `token` or the `authorization` header.
  var credential: Credential? { hasToken ? lastToken?.credential : nil }

  /// Returns the method's index in `RPCMethods.all`.
  func method() throws(GRPCStatus) -> Int {
    guard let methodIndex else {
      throw GRPCStatus(.unimplemented, "unknown service or method \(unknownPath)")
    }
    return methodIndex
  }

  /// Returns `grpc-timeout` in milliseconds, or nil if it is absent.
  func timeout() throws(GRPCStatus) -> UInt32? {
    if hasTimeout, milliseconds == nil {
      throw GRPCStatus(.invalidArgument, "malformed grpc-timeout")
    }
    return milliseconds
  }

  private mutating func setToken(_ value: UnsafeRawBufferPointer) {
    hasToken = true
    // Compare in constant time, because a proxy sends many users' tokens on one connection.
    if let lastToken, value.equalsInConstantTime(lastToken.text) { return }
    let text = Array(value)
    if value.hasPrefix("Basic ") {
      lastToken = (text, .basic(Array(text.dropFirst(6))[...]))
    } else {
      lastToken = (
        text, .token((value.hasPrefix("Bearer ") ? Array(text.dropFirst(7)) : text)[...])
      )
    }
  }

  /// Parses up to eight digits and a unit.
  private static func parseTimeout(_ text: UnsafeRawBufferPointer) -> UInt32? {
    guard 2...9 ~= text.count else { return nil }
    var number: UInt64 = 0
    for byte in text.dropLast() {
      let digit = byte &- UInt8(ascii: "0")
      guard digit < 10 else { return nil }
      number = number * 10 + UInt64(digit)
    }
    switch text[text.count - 1] {
    case UInt8(ascii: "H"): number *= 3_600_000
    case UInt8(ascii: "M"): number *= 60_000
    case UInt8(ascii: "S"): number *= 1000
    case UInt8(ascii: "m"): break
    case UInt8(ascii: "u"): number /= 1000
    case UInt8(ascii: "n"): number /= 1_000_000
    case _: return nil
    }
    return UInt32(clamping: Swift.max(1, number))
  }
}

extension UnsafeRawBufferPointer {
  fileprivate func hasPrefix(_ text: StaticString) -> Bool {
    guard count >= text.utf8CodeUnitCount, let baseAddress else { return false }
    return memcmp(baseAddress, text.utf8Start, text.utf8CodeUnitCount) == 0
  }

  fileprivate func equals(_ text: StaticString) -> Bool {
    count == text.utf8CodeUnitCount && hasPrefix(text)
  }

  fileprivate func equals(bytes: [UInt8]) -> Bool {
    guard count == bytes.count, let baseAddress else { return false }
    return memcmp(baseAddress, bytes, count) == 0
  }

  fileprivate func equalsInConstantTime(_ bytes: [UInt8]) -> Bool {
    guard count == bytes.count else { return false }
    var difference: UInt8 = 0
    for index in bytes.indices { difference |= self[index] ^ bytes[index] }
    return difference == 0
  }
}
