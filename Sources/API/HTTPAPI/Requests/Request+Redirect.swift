internal import BinaryCodec

extension Request {
  /// Returns the `Location` that makes the client repeat this request. It is relative, because a
  /// proxy may have removed a prefix of the path.
  /// - Parameter replacements: Query parameters to add or replace. The values need no escaping.
  func location(replacing replacements: [(QueryParameter, String)] = []) -> String {
    let segments = target.path.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
    let kept = target.query.split(separator: UInt8(ascii: "&"))
      .filter { pair in !replacements.contains { pair.starts(with: "\($0.0.name)=".utf8) } }
      .map { String(decoding: $0, as: UTF8.self) }
    let query = (kept + replacements.map { "\($0.name)=\($1)" }).joined(separator: "&")
    let name = String(decoding: segments.last ?? [], as: UTF8.self)
    return query.isEmpty ? "./\(name)" : "./\(name)?\(query)"
  }
}
