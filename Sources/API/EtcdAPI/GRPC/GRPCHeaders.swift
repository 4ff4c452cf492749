internal import HTTP2Transport

/// The headers and trailers of gRPC responses.
enum GRPCHeaders {
  private static let responseFields = [(":status", "200"), ("content-type", "application/grpc")]
  static let response = HTTP2Headers(responseFields)
  private static let success = HTTP2Headers(fields(.ok))

  static func trailers(_ status: GRPCStatus) -> HTTP2Headers {
    status.code == .ok ? success : HTTP2Headers(fields(status))
  }

  /// Returns a Trailers-Only response, for a call that ends before sending any message.
  static func trailersOnly(_ status: GRPCStatus) -> HTTP2Headers {
    HTTP2Headers(responseFields + fields(status))
  }

  private static func fields(_ status: GRPCStatus) -> [(String, String)] {
    let code = ("grpc-status", "\(status.code.rawValue)")
    return status.code == .ok ? [code] : [code, ("grpc-message", escaped(status.message))]
  }

  private static func escaped(_ text: String) -> String {
    var escaped = ""
    for byte in text.utf8.prefix(Limits.statusMessageBytes) {
      if 0x20...0x7e ~= byte, byte != UInt8(ascii: "%") {
        escaped.unicodeScalars.append(Unicode.Scalar(byte))
      } else {
        let digits = String(byte, radix: 16, uppercase: true)
        escaped += "%" + (byte < 16 ? "0" : "") + digits
      }
    }
    return escaped
  }
}
