internal import BinaryCodec
internal import ClientConnections
internal import ClientProtocol
internal import ClientServices

/// `etcdserverpb.Auth`: users, roles and tokens, which are shared with the `/v1` API and kvctl.
enum AuthService {
  static func logIn(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    let request = try AuthRequest(message)
    // Catch up before reporting that authentication is disabled. A lagging node could report that
    // wrongly, and the client would then continue without a token.
    context.request.services.checkAuthEnabled(expected: true) { isRequired in
      guard isRequired else { return completion(.failure(.authNotEnabled)) }
      let client = context.output.client
      client.logIn(request.name, password: request.password, in: context.request) { result in
        completion(
          result.map { token in context.response { $0.write(2, token.renewableText ?? token.text) }
          }
          .mapError { $0.code == .unauthenticated ? .wrongPassword : GRPCStatus($0) })
      }
    }
  }

  static func status(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    context.readPermissions(.auth(), completion) { view, writer throws(GRPCStatus) in
      writer.write(2, view.isEnabled)
      writer.write(3, view.changes)
    }
  }

  /// Returns an RPC handler that applies the user and role changes that `changes` derives from the
  /// request alone.
  static func handler(
    _ changes: @escaping @Sendable (AuthRequest) throws(GRPCStatus) -> [AuthChange]
  )
    -> @Sendable (EtcdCallContext, Bytes, @escaping UnaryCall.ResponseHandler) throws(GRPCStatus) ->
    Void
  {
    { context, message, completion throws(GRPCStatus) in
      let operation = Command.Operation.auth(try changes(try AuthRequest(message)))
      context.request.write(operation, WriteOptions(), context.acknowledge(completion))
    }
  }

  static func addUser(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    let request = try AuthRequest(message)
    guard !request.name.isEmpty else { throw .noUserName }
    context.request.addUser(
      request.name, password: request.hasNoPassword ? nil : request.password, roles: [],
      WriteOptions(), context.acknowledge(completion))
  }

  static func changePassword(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    let request = try AuthRequest(message)
    context.request.setPassword(
      of: request.name, to: request.password, WriteOptions(), context.acknowledge(completion))
  }

  static func user(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    let name = try AuthRequest(message).name
    context.readPermissions(.auth(user: name), completion) { view, writer throws(GRPCStatus) in
      guard let user = view.users.first(where: { $0.name == name }) else {
        throw view.isWhole ? .noSuchUser : context.deny("UserGet")
      }
      for role in user.roles { writer.writeElement(2, Array(role.utf8)[...]) }
    }
  }

  static func users(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    context.readPermissions(.usersAndRoles, completion) { view, writer throws(GRPCStatus) in
      for user in view.users { writer.writeElement(2, Array(user.name.utf8)[...]) }
    }
  }

  static func role(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    let name = try AuthRequest(message).name
    context.readPermissions(.auth(role: name), completion) { view, writer throws(GRPCStatus) in
      guard let role = view.roles.first(where: { $0.name == name }) else {
        throw view.isWhole ? .noSuchRole : context.deny("RoleGet")
      }
      for permission in role.permissions {
        writer.write(2) { $0.write(permission) }
      }
    }
  }

  static func roles(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    context.readPermissions(.usersAndRoles, completion) { view, writer throws(GRPCStatus) in
      for role in view.roles { writer.writeElement(2, Array(role.name.utf8)[...]) }
    }
  }
}

extension EtcdCallContext {
  fileprivate func acknowledge(_ completion: @escaping UnaryCall.ResponseHandler) -> Completion<
    CommandResult
  > {
    { result in
      switch result {
      case .success(let written):
        afterApplying { completion(.success(response(at: written.revision))) }
      case .failure(let error): completion(.failure(GRPCStatus(error)))
      }
    }
  }

  fileprivate func deny(_ method: String) -> GRPCStatus {
    let error = ClientError(.forbidden(.everything))
    request.services.recordDenial(
      error, of: "/etcdserverpb.Auth/" + method, to: request.caller?.name, from: request.address)
    return GRPCStatus(error)
  }

  fileprivate func readPermissions(
    _ query: StateQuery, _ completion: @escaping UnaryCall.ResponseHandler,
    _ write: @escaping (AuthView, inout ProtobufWriter) throws(GRPCStatus) -> Void
  ) {
    submit(.examine(query, .linearizable)) { reply in
      guard case .found(.auth(let view)) = reply.body else {
        return completion(.failure(reply.body.status))
      }
      var writer = ProtobufWriter()
      writer.write(header(of: reply))
      do throws(GRPCStatus) {
        try write(view, &writer)
        completion(.success(writer.bytes))
      } catch {
        completion(.failure(error))
      }
    }
  }
}

extension ProtobufWriter {
  fileprivate mutating func write(_ permission: Permission) {
    switch permission.access {
    case .read: break
    case .write: write(1, UInt64(1))
    case .readAndWrite: write(1, UInt64(2))
    }
    write(2, permission.range.start)
    switch permission.range.end {
    case .single: break
    case .before(let end): write(3, end)
    case .unbounded: write(3, [0])
    }
  }
}
