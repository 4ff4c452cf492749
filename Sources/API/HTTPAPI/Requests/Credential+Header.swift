internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices

extension Credential {
  /// Parses an `Authorization` header value. Accepts the Basic and Bearer schemes, and also a bare
  /// token, which is what etcd clients send.
  init?(_ value: Span<UInt8>) {
    let space = value.firstIndex(of: UInt8(ascii: " ")) ?? 0
    let rest = value.extracting(value.trimmed(space..<value.count)).array[...]
    let scheme = value.extracting(0..<space)
    if space == 0 || scheme.equalsIgnoringCase("bearer") {
      self = .token(rest)
    } else if scheme.equalsIgnoringCase("basic") {
      self = .basic(rest)
    } else {
      return nil
    }
  }
}
