internal import BinaryCodec
internal import ClientProtocol

/// The requests about users and roles. They share their fields' numbers; of each only some mean
/// something.
struct AuthRequest: RequestMessage {
  /// Of the user or role that is meant.
  var first = ""
  /// Field 2: a password, a role, a permission, or a key.
  var second: Bytes = []
  /// Field 3: options, or the end of a range.
  var third: Bytes = []

  mutating func take(_ field: FieldReader.Field) throws(Status) {
    switch field.number {
    case 1: first = try field.text()
    case 2: second = try field.bytes()
    case 3: third = try field.bytes()
    case 4:
      throw Status(
        .unimplemented, "pre-hashed passwords are not supported; send the password itself")
    case _: break
    }
  }

  var password: Bytes { second }

  var role: String { String(decoding: second, as: UTF8.self) }

  /// Of the options, which hold one flag.
  var hasNoPassword: Bool { third == [8, 1] }

  func range() throws(Status) -> KeyRange {
    var span = KeySpan()
    (span.key, span.end) = (second, third)
    return try span.watched()
  }

  func permission() throws(Status) -> Permission {
    guard !second.isEmpty else { throw .noPermission }
    let wanted = try PermissionMessage(second)
    let access: [Permission.Access] = [.read, .write, .readAndWrite]
    guard access.indices.contains(wanted.kind) else { throw .noPermission }
    return Permission(access[wanted.kind], on: try wanted.span.watched())
  }
}

/// `authpb.Permission`.
private struct PermissionMessage: RequestMessage {
  var kind = 0
  var span = KeySpan()

  mutating func take(_ field: FieldReader.Field) throws(Status) {
    switch field.number {
    case 1: kind = try field.choice()
    case 2: span.key = try field.bytes()
    case 3: span.end = try field.bytes()
    case _: break
    }
  }
}
