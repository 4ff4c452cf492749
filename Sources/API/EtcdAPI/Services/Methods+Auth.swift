internal import ClientProtocol
internal import ClientServices

extension Methods {
  static let authentication =
    [
      Method(
        "/etcdserverpb.Auth/Authenticate", at: "/auth/authenticate", takes: .passwordRequest,
        answers: .tokenResponse, for: .anonymous, unary: AuthService.logIn),
      Method(
        "/etcdserverpb.Auth/AuthStatus", at: "/auth/status", answers: .authStatusResponse,
        unary: AuthService.status),
      Method(
        "/etcdserverpb.Auth/AuthEnable", at: "/auth/enable",
        unary: AuthService.changing { _ in [.enable] }),
      Method(
        "/etcdserverpb.Auth/AuthDisable", at: "/auth/disable",
        unary: AuthService.changing { _ in [.disable] }),
    ] + users + roles

  private static let users = [
    Method(
      "/etcdserverpb.Auth/UserAdd", at: "/auth/user/add", takes: .userAddRequest,
      for: .root, unary: AuthService.addUser),
    Method(
      "/etcdserverpb.Auth/UserGet", at: "/auth/user/get", takes: .nameRequest,
      answers: .rolesResponse, unary: AuthService.user),
    Method(
      "/etcdserverpb.Auth/UserList", at: "/auth/user/list", answers: .usersResponse,
      for: .root, unary: AuthService.users),
    Method(
      "/etcdserverpb.Auth/UserDelete", at: "/auth/user/delete", takes: .nameRequest,
      unary: AuthService.changing { [.removeUser($0.first)] }),
    Method(
      "/etcdserverpb.Auth/UserChangePassword", at: "/auth/user/changepw", takes: .passwordRequest,
      for: .root, unary: AuthService.changePassword),
    Method(
      "/etcdserverpb.Auth/UserGrantRole", at: "/auth/user/grant", takes: .userRoleRequest,
      unary: AuthService.changing { [.grant(role: $0.role, to: $0.first)] }),
    Method(
      "/etcdserverpb.Auth/UserRevokeRole", at: "/auth/user/revoke", takes: .nameRoleRequest,
      unary: AuthService.changing { [.revoke(role: $0.role, from: $0.first)] }),
  ]

  private static let roles = [
    Method(
      "/etcdserverpb.Auth/RoleAdd", at: "/auth/role/add", takes: .nameRequest,
      unary: AuthService.changing { request throws(Status) in
        guard !request.first.isEmpty else { throw .noRoleName }
        return [.addRole(request.first)]
      }),
    Method(
      "/etcdserverpb.Auth/RoleGet", at: "/auth/role/get", takes: .roleRequest,
      answers: .permissionsResponse, unary: AuthService.role),
    Method(
      "/etcdserverpb.Auth/RoleList", at: "/auth/role/list", answers: .rolesResponse,
      for: .root, unary: AuthService.roles),
    Method(
      "/etcdserverpb.Auth/RoleDelete", at: "/auth/role/delete", takes: .roleRequest,
      unary: AuthService.changing { [.removeRole($0.first)] }),
    Method(
      "/etcdserverpb.Auth/RoleGrantPermission", at: "/auth/role/grant", takes: .permissionRequest,
      unary: AuthService.changing { request throws(Status) in
        [.permit(role: request.first, try request.permission())]
      }),
    Method(
      "/etcdserverpb.Auth/RoleRevokePermission", at: "/auth/role/revoke",
      takes: .forbiddenRequest,
      unary: AuthService.changing { request throws(Status) in
        [.forbid(role: request.first, try request.range())]
      }),
  ]
}
