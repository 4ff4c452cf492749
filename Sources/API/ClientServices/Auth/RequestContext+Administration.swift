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
    logIn(user, password: old) { login in
      if case .failure(let error) = login, !error.isDenial { return completion(.failure(error)) }
      if let caller = (try? login.get()).flatMap({ self.currentCaller($0, of: user) }) {
        // Write as the caller that the old password identifies: the store checks its version.
        return self.child(as: caller)
          .rotatePassword(of: user, to: password, overlap, options, completion)
      }
      let reject = { completion(.failure(.wrongOldPassword)) }
      guard options.idempotencyKey != nil else { return reject() }
      // An earlier attempt may have made the change, which is why the old password fails.
      self.ifCurrent(password, of: user, completion, otherwise: reject)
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
    let write = {
      self.writeAuthChanges(withPassword: password, options, completion) {
        [.rotatePassword(user, $0, overlap: overlap)]
      }
    }
    guard overlap > 0 else { return write() }
    // A repeated rotation would end the password that the service still uses.
    ifCurrent(password, of: user, completion, otherwise: write)
  }

  /// Succeeds without a write if `password` is already the user's current one.
  private func ifCurrent(
    _ password: Bytes, of user: String, _ completion: @escaping Completion<CommandResult>,
    otherwise: @escaping () -> Void
  ) {
    submit(.examine(.keys([]), .linearizable)) { reply in
      if case .failed(let error) = reply.body { return completion(.failure(error)) }
      self.services.authenticator?.logIn(user, password: password, isStillNeeded: { !self.isEnded })
      { login in
        guard !self.isEnded else { return }
        if case .failure(let error) = login, !error.isDenial { return completion(.failure(error)) }
        guard (try? login.get()).flatMap({ self.currentCaller($0, of: user) }) != nil else {
          return otherwise()
        }
        completion(.success(CommandResult(revision: reply.header.revision, outcome: .authChanged)))
      }
    }
  }

  /// The caller that a login identifies, unless it was made with a replaced password.
  private func currentCaller(_ token: AccessToken, of user: String) -> Caller? {
    let version = services.authenticator?.password(of: user)?.number
    return token.passwordVersion == version ? .user(user, password: token.passwordVersion) : nil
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
