internal import ClientProtocol
internal import ClientServices

extension RPCMethods {
  static let authentication =
    [
      RPCMethod(
        "/etcdserverpb.Auth/Authenticate", at: "/auth/authenticate", request: .passwordRequest,
        response: .tokenResponse, for: .anonymous, unary: AuthService.logIn),
      RPCMethod(
        "/etcdserverpb.Auth/AuthStatus", at: "/auth/status", response: .authStatusResponse,
        unary: AuthService.status),
      RPCMethod(
        "/etcdserverpb.Auth/AuthEnable", at: "/auth/enable",
        unary: AuthService.handler { _ in [.enable] }),
      RPCMethod(
        "/etcdserverpb.Auth/AuthDisable", at: "/auth/disable",
        unary: AuthService.handler { _ in [.disable] }),
    ] + users + roles

  private static let users = [
    RPCMethod(
      "/etcdserverpb.Auth/UserAdd", at: "/auth/user/add", request: .userAddRequest,
      for: .root, unary: AuthService.addUser),
    RPCMethod(
      "/etcdserverpb.Auth/UserGet", at: "/auth/user/get", request: .nameRequest,
      response: .rolesResponse, unary: AuthService.user),
    RPCMethod(
      "/etcdserverpb.Auth/UserList", at: "/auth/user/list", response: .usersResponse,
      for: .root, unary: AuthService.users),
    RPCMethod(
      "/etcdserverpb.Auth/UserDelete", at: "/auth/user/delete", request: .nameRequest,
      unary: AuthService.handler { [.removeUser($0.name)] }),
    RPCMethod(
      "/etcdserverpb.Auth/UserChangePassword", at: "/auth/user/changepw", request: .passwordRequest,
      for: .root, unary: AuthService.changePassword),
    RPCMethod(
      "/etcdserverpb.Auth/UserGrantRole", at: "/auth/user/grant", request: .userRoleRequest,
      unary: AuthService.handler { [.grant(role: $0.role, to: $0.name)] }),
    RPCMethod(
      "/etcdserverpb.Auth/UserRevokeRole", at: "/auth/user/revoke", request: .nameRoleRequest,
      unary: AuthService.handler { [.revoke(role: $0.role, from: $0.name)] }),
  ]

  private static let roles = [
    RPCMethod(
      "/etcdserverpb.Auth/RoleAdd", at: "/auth/role/add", request: .nameRequest,
      unary: AuthService.handler { request throws(GRPCStatus) in
        guard !request.name.isEmpty else { throw .noRoleName }
        return [.addRole(request.name)]
      }),
    RPCMethod(
      "/etcdserverpb.Auth/RoleGet", at: "/auth/role/get", request: .roleRequest,
      response: .permissionsResponse, unary: AuthService.role),
    RPCMethod(
      "/etcdserverpb.Auth/RoleList", at: "/auth/role/list", response: .rolesResponse,
      for: .root, unary: AuthService.roles),
    RPCMethod(
      "/etcdserverpb.Auth/RoleDelete", at: "/auth/role/delete", request: .roleRequest,
      unary: AuthService.handler { [.removeRole($0.name)] }),
    RPCMethod(
      "/etcdserverpb.Auth/RoleGrantPermission", at: "/auth/role/grant", request: .permissionRequest,
      unary: AuthService.handler { request throws(GRPCStatus) in
        [.permit(role: request.name, try request.permission())]
      }),
    RPCMethod(
      "/etcdserverpb.Auth/RoleRevokePermission", at: "/auth/role/revoke",
      request: .revokePermissionRequest,
      unary: AuthService.handler { request throws(GRPCStatus) in
        [.forbid(role: request.name, try request.range())]
      }),
  ]
}
