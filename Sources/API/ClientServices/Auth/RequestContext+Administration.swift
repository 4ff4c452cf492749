package import BinaryCodec
package import ClientProtocol

// Administrative requests that take more than one step.
extension RequestContext {
  /// - Parameter password: Nil for a user that can authenticate only by certificate.
  package func addUser(
    _ name: String, password: Bytes?, roles: [String], _ options: WriteOptions,
    _ completion: @escaping Completion<CommandResult>
  ) {
    writeAuthChanges(withPassword: password, options, completion) { record in
      [.addUser(name, password: record)] + roles.map { .grant(role: $0, to: name) }
    }
  }

  /// Changes a user's password, which invalidates the user's login tokens.
  /// - Parameter overlap: How long the old password and its tokens still work, in milliseconds.
  package func setPassword(
    of user: String, to password: Bytes, overlap: UInt64 = 0, _ options: WriteOptions,
    _ completion: @escaping Completion<CommandResult>
  ) {
    guard overlap == 0 else {
      return rotatePassword(of: user, to: password, overlap, options, completion)
    }
    writeAuthChanges(withPassword: password, options, completion) { [.setPassword(user, $0)] }
  }

  /// Changes the caller's password. It needs the old one, so that a stolen token is not enough.
  package func changeOwnPassword(
    from old: Bytes, to password: Bytes, overlap: UInt64, _ options: WriteOptions,
    _ completion: @escaping Completion<CommandResult>
  ) {
    guard let user = caller?.name else {
      return completion(.failure(.badRequest("authentication is disabled, so there is no user")))
    }
    verifyCurrent(old, of: user) { result in
      switch result {
      case .success(let caller):
        self.child(as: caller).rotatePassword(of: user, to: password, overlap, options, completion)
      case .failure(.wrongOldPassword) where options.idempotencyKey != nil:
        // An earlier attempt may have made the change, which is why the old password fails.
        self.verifyCurrent(password, of: user) {
          let done = CommandResult(revision: self.header.revision, outcome: .authChanged)
          completion($0.map { _ in done })
        }
      case .failure(let error): completion(.failure(error))
      }
    }
  }

  /// Returns the caller that `password` identifies, so that the store can check its version.
  private func verifyCurrent(
    _ password: Bytes, of user: String, _ completion: @escaping Completion<Caller>
  ) {
    logIn(user, password: password) { [authenticator = services.authenticator] login in
      switch login {
      case .failure(let error): completion(.failure(error.isDenial ? .wrongOldPassword : error))
      case .success(let token):
        let current = Caller.user(user, password: authenticator?.password(of: user)?.number ?? 0)
        authenticator?.identify(.token(Bytes(token.text.utf8)), isStillNeeded: { true }) {
          completion((try? $0.get()) == current ? .success(current) : .failure(.wrongOldPassword))
        }
      }
    }
  }

  private func rotatePassword(
    of user: String, to password: Bytes, _ overlap: UInt64, _ options: WriteOptions,
    _ completion: @escaping Completion<CommandResult>
  ) {
    do throws(ClientError) {
      guard overlap <= Limits.passwordOverlap else { throw .badRequest("overlap is at most 90d") }
      try services.requireLifecycle(for: overlap > 0 ? "an overlap" : "changing one's own password")
    } catch {
      return completion(.failure(error))
    }
    writeAuthChanges(withPassword: password, options, completion) {
      [.rotatePassword(user, $0, overlap: overlap)]
    }
  }

  /// Enables authentication.
  /// - Parameter rootPassword: If set and the root user does not exist, the same write creates that
  ///   user with this password.
  package func enableAuthentication(
    rootPassword: Bytes?, _ options: WriteOptions,
    _ completion: @escaping Completion<CommandResult>
  ) {
    let root = AuthChange.root
    var options = options
    // Compute the idempotency fingerprint from the `.enable` change alone. The first attempt may
    // also create the root user, whereas a retry finds that user and omits the step. Both commands
    // must have the same fingerprint.
    options.fingerprint = .auth([.enable])
    submitStep(.examine(.auth(user: root), .linearizable), completion) {
      reply throws(ClientError) in
      guard case .found(.auth(let view)) = reply else { throw .unexpectedReply }
      guard rootPassword != nil, !view.users.contains(where: { $0.name == root }) else {
        return self.write(.auth([.enable]), options, completion)
      }
      self.writeAuthChanges(withPassword: rootPassword, options, completion) {
        [.addUser(root, password: $0), .grant(role: root, to: root), .enable]
      }
    }
  }

  private func writeAuthChanges(
    withPassword password: Bytes?, _ options: WriteOptions,
    _ completion: @escaping Completion<CommandResult>,
    _ changes: @escaping (PasswordRecord?) -> [AuthChange]
  ) {
    var options = options
    // Leave the password out of the fingerprint: its salted hash differs on each retry, and the
    // plaintext must not be stored.
    options.fingerprint = options.fingerprint ?? .auth(changes(nil))
    guard let password else { return write(.auth(changes(nil)), options, completion) }
    // Validate sizes before the expensive password hashing.
    do throws(ClientError) { try Command.Operation.auth(changes(nil)).checkSizes() } catch {
      return completion(.failure(error))
    }
    guard let authenticator = services.authenticator else {
      return completion(.failure(.usersNotLoaded))
    }
    let isStillNeeded = { !self.isEnded }
    authenticator.hash(password, isStillNeeded: isStillNeeded) { result in
      guard !self.isEnded else { return }
      switch result {
      case .success(let record): self.write(.auth(changes(record)), options, completion)
      case .failure(let error): completion(.failure(error))
      }
    }
  }
}

extension ClientError {
  fileprivate static let wrongOldPassword = ClientError(
    .permissionDenied,
    "the old password is not this user's current one; if an earlier attempt got no response, try "
      + "the new password",
    outcome: .notApplied, retryable: false)
}
