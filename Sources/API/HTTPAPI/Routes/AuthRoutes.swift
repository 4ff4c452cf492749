internal import BinaryCodec
internal import ClientConnections
internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import JSONText

/// Routes for authentication, users and roles.
enum AuthRoutes {
  static let all =
    users + credentials + roles + [
      Route(
        .get, "/v1/auth", "returns whether authentication is `enabled`, and the current user"
      ) { request, _ throws(ClientError) in
        let name = request.caller?.name
        return .submit(
          .examine(.auth(), .linearizable),
          .permissions { response, view in
            response.json.beginObject()
            response.json.member("enabled", view.isEnabled)
            response.json.name("user")
            if let name { response.json.value(name) } else { response.json.null() }
            response.json.endObject()
          })
      },
      Route(
        .post, "/v1/auth/enable",
        """
        enables [authentication and RBAC](../guides/USERS.md); `{"password":"…"}` creates the root \
        user if missing
        """, for: .root
      ) { request, limits throws(ClientError) in
        let body = try AuthRequestBody(
          request.body, allowing: [.password], like: #"{"password":"…"}"#)
        return try request.serve(limits, as: .permissionsChanged) {
          $0.enableAuthentication(rootPassword: body[.password], request.writeOptions, $1)
        }
      },
      Route(.post, "/v1/auth/disable", "disables authentication") {
        _, _ throws(ClientError) in .write(.auth([.disable]), .permissionsChanged)
      },
      Route(
        .post, "/v1/auth/revoke-tokens",
        "invalidates all login tokens, and ends calls that were opened with a token or password",
        for: .root
      ) { request, limits throws(ClientError) in try request.revokeTokens(of: nil, limits) },
      Route(
        .post, "/v1/login",
        #"`{"user":"ann","password":"…"}` returns a bearer `token`, valid until `end_ms`"#,
        for: .anonymous
      ) { request, limits throws(ClientError) in
        let body = try AuthRequestBody(
          request.body, allowing: [.user, .password], like: #"{"user":"ann","password":"…"}"#)
        let (user, password) = (try body.text(.user), body[.password] ?? [])
        return try request.serve(limits) {
          request.client.logIn(user, password: password, in: $0, $1)
        } render: { token, response in
          response.json.beginObject()
          response.json.member("token", token.text)
          response.json.member("end_ms", token.expiry)
          response.json.endObject()
        }
      },
    ]

  private static let users = [
    Route(.get, "/v1/users", "lists users and their roles; non-root users see only themselves") {
      _, _ throws(ClientError) in .submit(.examine(.usersAndRoles, .linearizable), .users)
    },
    Route(
      .post, "/v1/users",
      """
      `{"name":"ann","password":"…","roles":["web"]}` creates a user; omit `password` for mTLS \
      only
      """,
      for: .root
    ) { request, limits throws(ClientError) in
      let body = try AuthRequestBody(
        request.body, allowing: [.name, .password, .roles], like: #"{"name":"ann","password":"…"}"#)
      let user = try body.text(.name)
      guard body.roles.allSatisfy(AuthChange.isName) else { throw ClientError(.auth(.badName)) }
      return try request.serve(limits, as: .permissionsChanged) {
        $0.addUser(user, password: body[.password], roles: body.roles, request.writeOptions, $1)
      }
    },
    Route(.delete, "/v1/users/{name}", "deletes the user and cancels their watches") {
      request, _ throws(ClientError) in
      .write(.auth([.removeUser(request.name)]), .permissionsChanged)
    },
    Route(.post, "/v1/users/{name}/grant", #"`{"role":"web"}` grants the role"#) {
      request, _ throws(ClientError) in
      .write(.auth([try .grant(role: request.role(), to: request.name)]), .permissionsChanged)
    },
    Route(.post, "/v1/users/{name}/revoke", #"`{"role":"web"}` revokes the role"#) {
      request, _ throws(ClientError) in
      .write(.auth([try .revoke(role: request.role(), from: request.name)]), .permissionsChanged)
    },
  ]

  private static let credentials = [
    Route(
      .post, "/v1/users/{name}/password",
      """
      `{"password":"…"}` changes the password and invalidates the user's tokens; with \
      `"overlap":"1h"`, only after that time
      """, for: .root
    ) { request, limits throws(ClientError) in
      let body = try AuthRequestBody(
        request.body, allowing: [.password, .overlap], like: #"{"password":"…"}"#)
      let (password, overlap) = (body[.password] ?? [], try body.duration(.overlap) ?? 0)
      return try request.serve(limits, as: .permissionsChanged) {
        $0.setPassword(of: request.name, to: password, overlap: overlap, request.writeOptions, $1)
      }
    },
    Route(
      .post, "/v1/auth/password",
      #"`{"old_password":"…","password":"…"}` changes the caller's password; accepts `overlap`"#
    ) { request, limits throws(ClientError) in
      let body = try AuthRequestBody(
        request.body, allowing: [.oldPassword, .password, .overlap],
        like: #"{"old_password":"…","password":"…"}"#)
      _ = try body.text(.oldPassword)
      let (old, overlap) = (body[.oldPassword] ?? [], try body.duration(.overlap) ?? 0)
      return try request.serve(limits, as: .permissionsChanged) {
        $0.changeOwnPassword(
          from: old, to: body[.password] ?? [], overlap: overlap, request.writeOptions, $1)
      }
    },
    Route(
      .post, "/v1/users/{name}/revoke-tokens",
      "invalidates the user's tokens, ends their calls, and ends a password overlap", for: .root
    ) { request, limits throws(ClientError) in try request.revokeTokens(of: request.name, limits) },
    Route(
      .post, "/v1/users/{name}/certificate",
      #"returns a new client `certificate` and its `key`; `{"valid_for":"365d"}` is the default"#,
      for: .root
    ) { request, limits throws(ClientError) in
      let timeout = try request.timeout(limits)
      let body = try AuthRequestBody(
        request.body, allowing: [.validFor], like: #"{"valid_for":"90d"}"#)
      let validity = try body.duration(.validFor) ?? Limits.certificateValidity.default
      guard Limits.certificateValidity.range.contains(validity) else {
        throw .badRequest("valid_for must be from 1s to 3650d")
      }
      return .run { request.issueCertificate(for: .milliseconds(validity), timeout, on: $0) }
    },
  ]

  private static let roles = [
    Route(.get, "/v1/roles", "lists roles and their permissions; non-root users see only their own")
    {
      _, _ throws(ClientError) in .submit(.examine(.usersAndRoles, .linearizable), .roles)
    },
    Route(.post, "/v1/roles", #"`{"name":"web"}` creates a role without permissions"#) {
      request, _ throws(ClientError) in
      let body = try AuthRequestBody(request.body, allowing: [.name], like: #"{"name":"web"}"#)
      return .write(.auth([try .addRole(body.text(.name))]), .permissionsChanged)
    },
    Route(.delete, "/v1/roles/{name}", "deletes the role and revokes it from all users") {
      request, _ throws(ClientError) in
      .write(.auth([.removeRole(request.name)]), .permissionsChanged)
    },
    Route(
      .post, "/v1/roles/{name}/permit",
      """
      `{"prefix":"web/","access":"readwrite"}` grants `read`, `write` or `readwrite` on a \
      `prefix`, a `key`, `start` to `end`, or `"all":true`
      """
    ) { request, _ throws(ClientError) in
      let body = try AuthRequestBody(
        request.body, allowing: [.key, .prefix, .start, .end, .all, .access],
        like: #"{"prefix":"web/","access":"read"}"#)
      request.hasEmptyPrefixOrStart = body.hasEmptyPrefixOrStart
      let permission = Permission(try body.access(), on: try body.range())
      return .write(.auth([.permit(role: request.name, permission)]), .permissionsChanged)
    },
    Route(
      .post, "/v1/roles/{name}/forbid",
      #"`{"prefix":"web/"}` revokes the permission on exactly that range"#
    ) { request, _ throws(ClientError) in
      let body = try AuthRequestBody(
        request.body, allowing: [.key, .prefix, .start, .end, .all], like: #"{"prefix":"web/"}"#)
      return .write(.auth([try .forbid(role: request.name, body.range())]), .permissionsChanged)
    },
  ]
}

extension Request {
  /// The user or role name in the path.
  fileprivate var name: String { String(decoding: key, as: UTF8.self) }

  fileprivate func revokeTokens(of user: String?, _ limits: Limits) throws(ClientError)
    -> Route.Action
  {
    try serve(limits) {
      $0.revokeTokens(of: user, $1)
    } render: { (_: Void, response) in
      response.json.writeDone()
    }
  }

  fileprivate func issueCertificate(
    for validity: TimeSpan, _ timeout: TimeSpan?, on server: HTTPServer
  ) -> CAKeyTransferResponder {
    let services = server.services
    return CAKeyTransferResponder(for: self, on: server) { security, finish in
      // Catch up first, or the certificate could be bound to a user that has been replaced.
      services.synchronize(timeout: timeout) { synchronized in
        do throws(ClientError) {
          _ = try synchronized.get()
          if let denial = self.denial(on: server) { throw denial }
          // A certificate outlives the time without authentication, so not just anyone may get one.
          guard self.caller != nil || self.credential == .rootCertificate else {
            throw ClientError(
              .permissionDenied,
              "while authentication is disabled, only kvctl on a member's machine can issue a "
                + "certificate; run it there as root, or run kvctl auth enable first",
              outcome: .notApplied, retryable: false)
          }
          try services.requireLifecycle(for: "a user's certificate")
          guard let creation = services.authenticator?.creation(of: self.name) else {
            throw ClientError(.auth(.noSuchUser))
          }
          security.issueCertificate(to: self.name, creation: creation, validity: validity) {
            finish($0.map { issued in { $0.write(issued) } })
          }
        } catch {
          finish(.failure(error))
        }
      }
    }
  }

  fileprivate func role() throws(ClientError) -> String {
    try AuthRequestBody(body, allowing: [.role], like: #"{"role":"web"}"#).text(.role)
  }
}

extension ReplyRenderer {
  fileprivate static let permissionsChanged = ReplyRenderer(.other) {
    reply, response throws(ClientError) in
    guard case .authChanged = try reply.result().outcome else { throw .unexpectedReply }
    response.json.writeDone()
  }

  fileprivate static func permissions(
    _ write: @escaping @Sendable (inout Response, AuthView) -> Void
  ) -> ReplyRenderer {
    ReplyRenderer(.other) { reply, response throws(ClientError) in
      guard case .found(.auth(let view)) = reply else { throw .unexpectedReply }
      write(&response, view)
    }
  }

  fileprivate static let users = permissions { response, view in
    response.json.beginObject()
    response.json.name("users")
    response.json.beginArray()
    for user in view.users {
      response.json.beginObject()
      response.json.member("name", user.name)
      response.json.member("password", user.password > 0)
      if let end = user.overlapEnd { response.json.member("overlap_end_ms", end) }
      response.json.name("roles")
      response.json.beginArray()
      for role in user.roles { response.json.value(role) }
      response.json.endArray()
      response.json.endObject()
    }
    response.json.endArray()
    response.json.endObject()
  }

  fileprivate static let roles = permissions { response, view in
    response.json.beginObject()
    response.json.name("roles")
    response.json.beginArray()
    for role in view.roles {
      response.json.beginObject()
      response.json.member("name", role.name)
      response.json.name("permissions")
      response.json.beginArray()
      for permission in role.permissions { response.json.write(permission) }
      response.json.endArray()
      response.json.endObject()
    }
    response.json.endArray()
    response.json.endObject()
  }
}

extension JSONWriter {
  fileprivate mutating func write(_ issued: UserCertificate) {
    beginObject()
    member("certificate", issued.certificate)
    member("key", issued.key)
    member("end_ms", issued.expiry)
    endObject()
  }

  /// Writes a permission in the format that the `permit` route accepts.
  fileprivate mutating func write(_ permission: Permission) {
    let range = permission.range
    beginObject()
    switch range.end {
    case .single: member("key", data: range.start)
    case _ where range == .prefix(range.start): member("prefix", data: range.start)
    case .unbounded: member("start", data: range.start)
    case .before(let end):
      member("start", data: range.start)
      member("end", data: end)
    }
    switch permission.access {
    case .read: member("access", "read")
    case .write: member("access", "write")
    case .readAndWrite: member("access", "readwrite")
    }
    endObject()
  }
}
