import NetworkTypes
import Testing

@Suite("host:port")
struct HostPortTests {
  @Test("is printed as it was parsed", arguments: ["a:1", "10.0.0.1:65535", "[::1]:7379"])
  func roundTrip(text: String) {
    #expect(HostPort(text)?.description == text)
  }

  @Test("needs a host and a port", arguments: ["", "a", "a:", ":1", "[]:1", "a:65536", "a:x"])
  func invalid(text: String) {
    #expect(HostPort(text, allowing: [.unbracketedIPv6, .anyCharacters, .portZero]) == nil)
  }

  @Test("has spellings that a caller must allow")
  func parseOptions() {
    let cases: [(String, HostPort.ParseOptions)] = [
      ("::1:7379", .unbracketedIPv6), ("a b:1", .anyCharacters), ("a/b:1", .anyCharacters),
      ("a:0", .portZero),
    ]
    for (text, parseOptions) in cases {
      #expect(HostPort(text) == nil && HostPort(text, allowing: parseOptions) != nil, "\(text)")
    }
  }
}
