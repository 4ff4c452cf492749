internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices

extension Credential {
  /// The value of `Authorization`: Basic, Bearer, or a token alone, as etcd's clients send it.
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
