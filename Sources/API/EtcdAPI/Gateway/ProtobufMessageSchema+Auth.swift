extension ProtobufMessageSchema {
  static let authStatusResponse = response(
    .init(2, "enabled", .bool), .init(3, "authRevision", .uint64))
  static let tokenResponse = response(.init(2, "token", .string))

  static let nameRequest = ProtobufMessageSchema([.init(1, "name", .string)])
  static let roleRequest = ProtobufMessageSchema([.init(1, "role", .string)])
  static let passwordRequest = ProtobufMessageSchema([
    .init(1, "name", .string), .init(2, "password", .string),
  ])
  static let userAddRequest = ProtobufMessageSchema([
    .init(1, "name", .string), .init(2, "password", .string),
    .init(3, "options", .message { ProtobufMessageSchema([.init(1, "no_password", .bool)]) }),
  ])
  static let userRoleRequest = ProtobufMessageSchema([
    .init(1, "user", .string), .init(2, "role", .string),
  ])
  static let nameRoleRequest = ProtobufMessageSchema([
    .init(1, "name", .string), .init(2, "role", .string),
  ])

  static let permission = ProtobufMessageSchema([
    .init(1, "permType", .enumeration(["READ", "WRITE", "READWRITE"])), .init(2, "key", .bytes),
    .init(3, "range_end", .bytes),
  ])
  static let permissionRequest = ProtobufMessageSchema([
    .init(1, "name", .string), .init(2, "perm", .message { .permission }),
  ])
  static let revokePermissionRequest = ProtobufMessageSchema([
    .init(1, "role", .string), .init(2, "key", .bytes), .init(3, "range_end", .bytes),
  ])

  static let usersResponse = response(.repeated(2, "users", .string))
  static let rolesResponse = response(.repeated(2, "roles", .string))
  static let permissionsResponse = response(.repeated(2, "perm", .message { .permission }))
}
