internal import NIOCore
internal import NIOHPACK

/// The headers and trailers of gRPC responses.
enum GRPCHeaders {
  static let response: HPACKHeaders = [":status": "200", "content-type": "application/grpc"]
  static let success: HPACKHeaders = ["grpc-status": "0"]

  static func trailers(_ status: GRPCStatus) -> HPACKHeaders {
    guard status != .ok else { return success }
    return [
      "grpc-status": "\(status.code.rawValue)", "grpc-message": escaped(status.message),
    ]
  }

  /// Returns a Trailers-Only response, for a call that ends before sending any message.
  static func trailersOnly(_ status: GRPCStatus) -> HPACKHeaders {
    var headers = response
    headers.add(contentsOf: trailers(status))
    return headers
  }

  private static func escaped(_ text: String) -> String {
    var escaped = ""
    for byte in text.utf8 {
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
