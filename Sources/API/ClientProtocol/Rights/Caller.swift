public import BinaryCodec

/// Who asks for something, as the node that was asked has found out. Nobody at all is `nil`.
///
/// Boxed, so that a call without one carries nothing but an empty reference.
public indirect enum Caller: Hashable, Sendable {
  /// The cluster itself: what a member proposes because its time has come.
  case cluster
  /// - Parameter password: which of his passwords let him in (`UserView.password`), so that a new
  ///   one ends what the old one began; 0: a certificate did.
  case user(String, password: UInt64)

  /// The name to which sessions and named writes belong; nil for the cluster.
  public var name: String? {
    if case .user(let name, _) = self { name } else { nil }
  }
}

extension Caller {
  private enum Code {
    static let cluster: UInt8 = 1
    static let user: UInt8 = 2
  }

  var encodedSize: Int {
    if case .user(let name, _) = self { 13 + name.utf8.count } else { 1 }
  }

  func write(to writer: inout ByteWriter) {
    switch self {
    case .cluster: writer.write(Code.cluster)
    case .user(let name, let password):
      writer.write(Code.user)
      writer.write(text: name)
      writer.write(password)
    }
  }

  init(from reader: inout ByteReader) throws(DecodingFault) {
    let code = try reader.readUInt8()
    switch code {
    case Code.cluster: self = .cluster
    case Code.user:
      let name = try reader.readText(limit: Limits.userName)
      self = .user(name, password: try reader.readUInt64())
    default: throw .unknown("caller", value: UInt64(code))
    }
  }
}

extension Command {
  /// An encoded command, which so far names nobody, as that of `caller`.
  public static func signed(_ command: Bytes, by caller: Caller) -> Bytes {
    // Behind the format's version and the flags.
    guard command.count > 2 else { return command }
    var writer = ByteWriter(capacity: command.count + caller.encodedSize)
    writer.write(command[command.startIndex])
    writer.write(command[command.startIndex + 1] | Flag.signed)
    caller.write(to: &writer)
    writer.write(raw: command.dropFirst(2))
    return writer.bytes[...]
  }

  /// Whether an encoded command names its caller already.
  public static func isSigned(_ command: Bytes) -> Bool {
    command.count > 1 && command[command.startIndex + 1] & Flag.signed != 0
  }
}
