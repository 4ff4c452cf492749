internal import NetworkTypes

// The text form of a health check: `http://127.0.0.1:8080/health`, `tcp://127.0.0.1:5432`,
// `process:haproxy` or `program:is-primary --port 5432`.
extension HealthCheck.Probe: CustomStringConvertible {
  /// Returns nil for invalid text or a non-loopback address: a node checks only its local instance
  /// of a service.
  public init?(_ text: String) {
    if text.hasPrefix("program:") {
      guard text.utf8.count <= Limits.name, let words = CommandWords.split(text.dropFirst(8)),
        let name = words.first, ServiceAddress.isName(name),
        words.count - 1 <= Limits.checkArguments
      else { return nil }
      self = .program(name, arguments: Array(words.dropFirst()))
      // Quoting can lengthen the text, which must stay readable.
      guard description.utf8.count <= Limits.name else { return nil }
      return
    }
    if text.hasPrefix("process:") {
      let name = text.dropFirst(8)
      guard (1...64).contains(name.utf8.count), !name.contains("/"),
        name.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F })
      else { return nil }
      self = .process(String(name))
      return
    }
    guard let colon = text.firstIndex(of: ":"), text[colon...].hasPrefix("://") else { return nil }
    let rest = text[colon...].dropFirst(3)
    let slash = rest.firstIndex(of: "/") ?? rest.endIndex
    let defaultPort = text[..<colon] == "http" ? ":80" : text[..<colon] == "https" ? ":443" : ""
    guard
      let (address, port) = Self.parseLoopbackEndpoint(rest[..<slash])
        ?? Self.parseLoopbackEndpoint(rest[..<slash] + defaultPort)
    else { return nil }
    let path = slash == rest.endIndex ? "/" : String(rest[slash...])
    let isPath = path.utf8.count <= Limits.name && path.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F }
    switch text[..<colon] {
    case "tcp" where slash == rest.endIndex: self = .tcp(address, port: port)
    case "http" where isPath: self = .http(address, port: port, path: path)
    case "https" where isPath: self = .https(address, port: port, path: path)
    default: return nil
    }
  }

  private static func parseLoopbackEndpoint(_ text: Substring) -> (IPAddress, UInt16)? {
    guard let target = HostPort(text, allowing: .unbracketedIPv6),
      let address = IPAddress(target.host == "localhost" ? "127.0.0.1" : target.host),
      address.isLoopback
    else { return nil }
    return (address, target.port)
  }

  public var description: String {
    switch self {
    case .tcp, .process: label
    case .http(_, _, let path), .https(_, _, let path): label + path
    case .program(_, [ServiceAddress.redactionMark]): label + " " + ServiceAddress.redactionMark
    case .program(_, let arguments):
      ([label] + arguments.map(CommandWords.quoted)).joined(separator: " ")
    }
  }

  /// The text that every user may see: without a path or arguments.
  package var label: String {
    switch self {
    case .tcp(let address, let port): "tcp://\(Self.host(address)):\(port)"
    case .http(let address, let port, _): "http://\(Self.host(address)):\(port)"
    case .https(let address, let port, _): "https://\(Self.host(address)):\(port)"
    case .program(let name, _): "program:\(name)"
    case .process(let name): "process:\(name)"
    }
  }

  private static func host(_ address: IPAddress) -> String {
    address.family == .v6 ? "[\(address)]" : "\(address)"
  }
}

extension ServiceAddress {
  /// Returns whether `text` is a valid service or program name. Only letters, digits, `.`, `-` and
  /// `_` are allowed, so it cannot be a path.
  public static func isName(_ text: String) -> Bool {
    (1...64).contains(text.utf8.count) && !text.hasPrefix(".")
      && text.utf8.allSatisfy { byte in
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
          UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "."), UInt8(ascii: "-"),
          UInt8(ascii: "_"):
          true
        default: false
        }
      }
  }
}
