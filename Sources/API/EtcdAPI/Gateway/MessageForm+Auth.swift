extension MessageForm {
  static let authStatusResponse = answer(
    .init(2, "enabled", .flag), .init(3, "authRevision", .unsigned))
  static let tokenResponse = answer(.init(2, "token", .text))

  static let nameRequest = MessageForm([.init(1, "name", .text)])
  static let roleRequest = MessageForm([.init(1, "role", .text)])
  static let passwordRequest = MessageForm([.init(1, "name", .text), .init(2, "password", .text)])
  static let userAddRequest = MessageForm([
    .init(1, "name", .text), .init(2, "password", .text),
    .init(3, "options", .message { MessageForm([.init(1, "no_password", .flag)]) }),
  ])
  static let userRoleRequest = MessageForm([.init(1, "user", .text), .init(2, "role", .text)])
  static let nameRoleRequest = MessageForm([.init(1, "name", .text), .init(2, "role", .text)])

  static let permission = MessageForm([
    .init(1, "permType", .choice(["READ", "WRITE", "READWRITE"])), .init(2, "key", .bytes),
    .init(3, "range_end", .bytes),
  ])
  static let permissionRequest = MessageForm([
    .init(1, "name", .text), .init(2, "perm", .message { .permission }),
  ])
  static let forbiddenRequest = MessageForm([
    .init(1, "role", .text), .init(2, "key", .bytes), .init(3, "range_end", .bytes),
  ])

  static let usersResponse = answer(.many(2, "users", .text))
  static let rolesResponse = answer(.many(2, "roles", .text))
  static let permissionsResponse = answer(.many(2, "perm", .message { .permission }))
}
