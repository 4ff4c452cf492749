internal import NIOCore
internal import NIOHPACK

/// The heads of gRPC's answers.
enum GRPCHeaders {
  static let answer: HPACKHeaders = [":status": "200", "content-type": "application/grpc"]
  static let success: HPACKHeaders = ["grpc-status": "0"]

  static func trailers(_ status: Status) -> HPACKHeaders {
    guard status != .ok else { return success }
    return [
      "grpc-status": "\(status.code.rawValue)", "grpc-message": escaped(status.message),
    ]
  }

  /// An error before anything was answered: head and trailers in one.
  static func refusal(_ status: Status) -> HPACKHeaders {
    var headers = answer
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
