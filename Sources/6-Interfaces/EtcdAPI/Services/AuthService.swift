internal import BinaryCodec
internal import ClientProtocol

/// `etcdserverpb.Auth`: users, roles and tokens. The cluster's own are meant, which `/v1` and kvctl
/// know, too.
enum AuthService {
  static func signIn(
    _ questions: Questions, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let request = try AuthRequest(message)
    guard questions.desk.door.isClosed, let keeper = questions.desk.door.keeper else {
      throw .noAuthentication
    }
    keeper.signIn(request.first, request.password) { result in
      switch result {
      case .success(let signIn):
        answer(.success(questions.answer { $0.write(2, signIn.token) }))
      case .failure(let error) where error.code == .unauthenticated:
        answer(.failure(.wrongPassword))
      case .failure(let error): answer(.failure(Status(error)))
      }
    }
  }

  static func status(
    _ questions: Questions, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    questions.readRights(answer) { view, writer throws(Status) in
      writer.write(2, view.isEnabled)
      writer.write(3, view.changes)
    }
  }

  /// Done by changes that the request alone decides.
  static func changing(
    _ changes: @escaping @Sendable (AuthRequest) throws(Status) -> [RightsChange]
  ) -> @Sendable (Questions, Bytes, @escaping UnaryCall.Answer) throws(Status) -> Void {
    { questions, message, answer throws(Status) in
      questions.change(try changes(try AuthRequest(message)), answer)
    }
  }

  static func addUser(
    _ questions: Questions, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let request = try AuthRequest(message)
    guard !request.first.isEmpty else { throw .noUserName }
    let user = request.first
    guard !request.hasNoPassword else {
      return questions.change([.addUser(user, password: nil)], answer)
    }
    questions.record(request, answer) { [.addUser(user, password: $0)] }
  }

  static func changePassword(
    _ questions: Questions, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let request = try AuthRequest(message)
    let user = request.first
    questions.record(request, answer) { [.setPassword(user, $0)] }
  }

  static func user(
    _ questions: Questions, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let name = try AuthRequest(message).first
    questions.readRights(answer) { view, writer throws(Status) in
      guard let user = view.users.first(where: { $0.name == name }) else {
        throw view.isWhole ? .noSuchUser : .forbidden
      }
      for role in user.roles { writer.writeElement(2, Array(role.utf8)[...]) }
    }
  }

  static func users(
    _ questions: Questions, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    questions.readRights(answer) { view, writer throws(Status) in
      guard view.isWhole else { throw .forbidden }
      for user in view.users { writer.writeElement(2, Array(user.name.utf8)[...]) }
    }
  }

  static func role(
    _ questions: Questions, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let name = try AuthRequest(message).first
    questions.readRights(answer) { view, writer throws(Status) in
      guard let role = view.roles.first(where: { $0.name == name }) else {
        throw view.isWhole ? .noSuchRole : .forbidden
      }
      for permission in role.permissions {
        writer.write(2) { $0.write(permission) }
      }
    }
  }

  static func roles(
    _ questions: Questions, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    questions.readRights(answer) { view, writer throws(Status) in
      guard view.isWhole else { throw .forbidden }
      for role in view.roles { writer.writeElement(2, Array(role.name.utf8)[...]) }
    }
  }
}

extension Questions {
  fileprivate func answer(_ body: (inout FieldWriter) -> Void = { _ in }) -> [UInt8] {
    var writer = FieldWriter()
    writer.write(header)
    body(&writer)
    return writer.bytes
  }

  fileprivate func change(_ changes: [RightsChange], _ answer: @escaping UnaryCall.Answer) {
    write(Command(.rights(changes))) { result in
      answer(
        result.map { _, header in
          var writer = FieldWriter()
          writer.write(header)
          return writer.bytes
        })
    }
  }

  fileprivate func record(
    _ request: AuthRequest, _ answer: @escaping UnaryCall.Answer,
    _ changes: @escaping (PasswordRecord) -> [RightsChange]
  ) {
    guard let keeper = desk.door.keeper else { return answer(.failure(.stopped)) }
    keeper.record(request.password) { result in
      switch result {
      case .success(let record): change(changes(record), answer)
      case .failure(let error): answer(.failure(Status(error)))
      }
    }
  }

  fileprivate func readRights(
    _ answer: @escaping UnaryCall.Answer,
    _ write: @escaping (RightsView, inout FieldWriter) throws(Status) -> Void
  ) {
    ask(.examine(.rights, .linearizable)) { reply in
      guard case .found(.rights(let view)) = reply.body else {
        return answer(.failure(reply.body.failure))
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
