internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices

/// `etcdserverpb.Auth`: users, roles and tokens. The cluster's own are meant, which `/v1` and kvctl
/// know, too.
enum AuthService {
  static func logIn(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let request = try AuthRequest(message)
    // After "not enabled" a client goes on without a token, so a lagging node must not say it.
    context.request.services.checkRequirement(expected: true) { isRequired in
      guard isRequired else { return answer(.failure(.noAuthentication)) }
      context.request.logIn(request.first, password: request.password) { result in
        answer(
          result.map { token in context.response { $0.write(2, token.text) } }
            .mapError { $0.code == .unauthenticated ? .wrongPassword : Status($0) })
      }
    }
  }

  static func status(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    context.readRights(answer) { view, writer throws(Status) in
      writer.write(2, view.isEnabled)
      writer.write(3, view.changes)
    }
  }

  /// Done by changes that the request alone decides.
  static func changing(
    _ changes: @escaping @Sendable (AuthRequest) throws(Status) -> [RightsChange]
  ) -> @Sendable (CallContext, Bytes, @escaping UnaryCall.Answer) throws(Status) -> Void {
    { context, message, answer throws(Status) in
      let operation = Command.Operation.rights(try changes(try AuthRequest(message)))
      context.request.write(operation, WriteOptions(), context.acknowledge(answer))
    }
  }

  static func addUser(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let request = try AuthRequest(message)
    guard !request.first.isEmpty else { throw .noUserName }
    context.request.addUser(
      request.first, password: request.hasNoPassword ? nil : request.password, roles: [],
      WriteOptions(), context.acknowledge(answer))
  }

  static func changePassword(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let request = try AuthRequest(message)
    context.request.setPassword(
      of: request.first, to: request.password, WriteOptions(), context.acknowledge(answer))
  }

  static func user(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let name = try AuthRequest(message).first
    context.readRights(answer) { view, writer throws(Status) in
      guard let user = view.users.first(where: { $0.name == name }) else {
        throw view.isWhole ? .noSuchUser : context.deny("UserGet")
      }
      for role in user.roles { writer.writeElement(2, Array(role.utf8)[...]) }
    }
  }

  static func users(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    context.readRights(answer) { view, writer throws(Status) in
      for user in view.users { writer.writeElement(2, Array(user.name.utf8)[...]) }
    }
  }

  static func role(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let name = try AuthRequest(message).first
    context.readRights(answer) { view, writer throws(Status) in
      guard let role = view.roles.first(where: { $0.name == name }) else {
        throw view.isWhole ? .noSuchRole : context.deny("RoleGet")
      }
      for permission in role.permissions {
        writer.write(2) { $0.write(permission) }
      }
    }
  }

  static func roles(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    context.readRights(answer) { view, writer throws(Status) in
      for role in view.roles { writer.writeElement(2, Array(role.name.utf8)[...]) }
    }
  }
}

extension CallContext {
  fileprivate func acknowledge(_ answer: @escaping UnaryCall.Answer) -> Completion<CommandResult> {
    { result in
      switch result {
      case .success(let done): afterApplying { answer(.success(response(at: done.revision))) }
      case .failure(let error): answer(.failure(Status(error)))
      }
    }
  }

  fileprivate func deny(_ method: String) -> Status {
    let error = ClientError(.forbidden(.everything))
    request.services.recordDenial(
      error, of: "/etcdserverpb.Auth/" + method, to: request.caller?.name)
    return Status(error)
  }

  fileprivate func readRights(
    _ answer: @escaping UnaryCall.Answer,
    _ write: @escaping (RightsView, inout FieldWriter) throws(Status) -> Void
  ) {
    submit(.examine(.rights, .linearizable)) { reply in
      guard case .found(.rights(let view)) = reply.body else {
        return answer(.failure(reply.body.status))
      }
      var writer = FieldWriter()
      writer.write(header(of: reply))
      do throws(Status) {
        try write(view, &writer)
        answer(.success(writer.bytes))
      } catch {
        answer(.failure(error))
      }
    }
  }
}

extension FieldWriter {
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
