internal import ClientProtocol
internal import ClientServices
internal import NIOHPACK

/// The headers of a gRPC request, parsed in one pass. HTTP/2 header names are always lowercase.
struct GRPCRequestHead {
  private(set) var isPost = false
  private(set) var isGRPC = false
  private(set) var path = ""
  private(set) var needsLeader = false
  /// Whether the caller is etcd's Go client.
  private(set) var isClientV3 = false
  /// The `grpc-encoding` of the messages, or nil if they are uncompressed.
  private(set) var encoding: String?
  private var timeoutText: String?
  private var token: String?

  init(_ headers: HPACKHeaders) {
    for (name, value, _) in headers {
      switch name.utf8.count {
      case 5 where name == ":path": path = value
      case 5 where name == "token": token = value
      case 7 where name == ":method": isPost = value == "POST"
      case 9 where name == "hasleader": needsLeader = value == "true"
      case 12 where name == "content-type": isGRPC = value.hasPrefix("application/grpc")
      case 12 where name == "grpc-timeout": timeoutText = value
      case 13 where name == "grpc-encoding": encoding = value == "identity" ? nil : value
      case 13 where name == "authorization": token = token ?? value
      case 18 where name == "client-api-version": isClientV3 = true
      default: break
      }
    }
  }

  /// etcd clients send their token in either the `token` or the `authorization` header.
  var credential: Credential? {
    guard let text = token else { return nil }
    for (scheme, isBasic) in [("Basic ", true), ("Bearer ", false)] where text.hasPrefix(scheme) {
      let rest = Array(text.utf8.dropFirst(scheme.utf8.count))[...]
      return isBasic ? .basic(rest) : .token(rest)
    }
    return .token(Array(text.utf8)[...])
  }

  /// Parses `grpc-timeout` (up to eight digits and a unit) into milliseconds. Returns nil if it is
  /// absent.
  func timeout() throws(GRPCStatus) -> UInt32? {
    guard let text = timeoutText else { return nil }
    guard let number = UInt64(text.dropLast()), text.utf8.count <= 9, let unit = text.utf8.last
    else { throw GRPCStatus(.invalidArgument, "malformed grpc-timeout") }
    let milliseconds: UInt64
    switch unit {
    case UInt8(ascii: "H"): milliseconds = number * 3_600_000
    case UInt8(ascii: "M"): milliseconds = number * 60_000
    case UInt8(ascii: "S"): milliseconds = number * 1000
    case UInt8(ascii: "m"): milliseconds = number
    case UInt8(ascii: "u"): milliseconds = number / 1000
    case UInt8(ascii: "n"): milliseconds = number / 1_000_000
    case _: throw GRPCStatus(.invalidArgument, "malformed grpc-timeout")
    }
    return UInt32(clamping: max(1, milliseconds))
  }
}
