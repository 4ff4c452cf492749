public import BinaryCodec

/// The identity behind a request, as authenticated by the node that received it. Anonymous requests
/// use `nil`.
///
/// The enum is indirect, so that an anonymous call stores only a null reference.
public indirect enum Caller: Hashable, Sendable {
  /// The cluster itself, for internal requests such as timer-driven proposals.
  case cluster
  /// - Parameter password: The version of the password that was used (`UserView.password`), so that
  ///   changing the password revokes earlier logins. 0 for a certificate that has only a name,
  ///   and the complement of the user's creation number for one from `kvctl user cert`.
  case user(String, password: UInt64)

  /// The user name, or nil for an internal request. Sessions and idempotency keys record it as
  /// their owner.
  public var name: String? {
    if case .user(let name, _) = self { name } else { nil }
  }
}

extension Caller {
  private enum WireTag {
    static let cluster: UInt8 = 1
    static let user: UInt8 = 2
  }

  var encodedSize: Int {
    if case .user(let name, _) = self { 13 + name.utf8.count } else { 1 }
  }

  func write(to writer: inout ByteWriter) {
    switch self {
    case .cluster: writer.write(WireTag.cluster)
    case .user(let name, let password):
      writer.write(WireTag.user)
      writer.write(text: name)
      writer.write(password)
    }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let code = try reader.readUInt8()
    switch code {
    case WireTag.cluster: self = .cluster
    case WireTag.user:
      let name = try reader.readText(limit: Limits.userName)
      self = .user(name, password: try reader.readUInt64())
    default: throw .unknown("caller", value: UInt64(code))
    }
  }
}

extension Command {
  /// Inserts `caller` into an encoded command that has no caller yet.
  public static func signed(_ command: Bytes, by caller: Caller) -> Bytes {
    // The caller is inserted after the format version, the flags and the forwarded write ID.
    let offset = prefixSize + (isForwarded(command) ? ForwardedWriteID.encodedSize : 0)
    guard command.count > offset else { return command }
    var writer = ByteWriter(capacity: command.count + caller.encodedSize)
    writer.write(command[command.startIndex])
    writer.write(command[command.startIndex + 1] | WireFlag.hasCaller)
    if offset > prefixSize { writer.write(raw: command.prefix(offset).dropFirst(prefixSize)) }
    caller.write(to: &writer)
    writer.write(raw: command.dropFirst(offset))
    return writer.bytes[...]
  }

  /// Returns whether an encoded command already includes a caller.
  public static func isSigned(_ command: Bytes) -> Bool {
    command.count > 1 && command[command.startIndex + 1] & WireFlag.hasCaller != 0
  }
}
