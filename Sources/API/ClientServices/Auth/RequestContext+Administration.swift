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
  package func setPassword(
    of user: String, to password: Bytes, _ options: WriteOptions,
    _ completion: @escaping Completion<CommandResult>
  ) {
    writeAuthChanges(withPassword: password, options, completion) { [.setPassword(user, $0)] }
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
