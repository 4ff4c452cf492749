internal import BinaryCodec
internal import ClientProtocol

/// Decodes any user or role request. The messages share field numbers, whose meaning depends on the
/// method.
struct AuthRequest: RequestMessage {
  /// Field 1: the user or role name.
  var name = ""
  /// Field 2: a password, a role, a permission, or a key.
  var field2: Bytes = []
  /// Field 3: options, or the end of a range.
  var field3: Bytes = []

  mutating func decodeField(_ field: ProtobufReader.Field) throws(GRPCStatus) {
    switch field.number {
    case 1: name = try field.text()
    case 2: field2 = try field.bytes()
    case 3: field3 = try field.bytes()
    case 4:
      throw GRPCStatus(
        .unimplemented, "pre-hashed passwords are not supported; send the password itself")
    case _: break
    }
  }

  var password: Bytes { field2 }

  var role: String { String(decoding: field2, as: UTF8.self) }

  /// Whether the options message, which has only one field, sets `no_password`.
  var hasNoPassword: Bool { field3 == [8, 1] }

  func range() throws(GRPCStatus) -> KeyRange {
    var span = KeySpan()
    (span.key, span.end) = (field2, field3)
    return try span.rangeAllowingEmptyKey()
  }

  func permission() throws(GRPCStatus) -> Permission {
    guard !field2.isEmpty else { throw .noPermission }
    let message = try PermissionMessage(field2)
    let access: [Permission.Access] = [.read, .write, .readAndWrite]
    guard access.indices.contains(message.kind) else { throw .noPermission }
    return Permission(access[message.kind], on: try message.span.rangeAllowingEmptyKey())
  }
}

/// Decodes etcd's `authpb.Permission` message: an access type and a key range.
private struct PermissionMessage: RequestMessage {
  var kind = 0
  var span = KeySpan()

  mutating func decodeField(_ field: ProtobufReader.Field) throws(GRPCStatus) {
    switch field.number {
    case 1: kind = try field.enumValue()
    case 2: span.key = try field.bytes()
    case 3: span.end = try field.bytes()
    case _: break
    }
  }
}
