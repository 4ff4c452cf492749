package import BinaryCodec
package import ClientProtocol
internal import Determinism
internal import NetworkTypes
package import RaftTypes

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
    options.fingerprint = .rights([.enable])
    submitStep(.examine(.rights, .linearizable), completion) { reply throws(ClientError) in
      guard case .found(.rights(let view)) = reply else { throw .unexpectedReply }
      guard rootPassword != nil, !view.users.contains(where: { $0.name == root }) else {
        return self.write(.rights([.enable]), options, completion)
      }
      self.writeAuthChanges(withPassword: rootPassword, options, completion) {
        [.addUser(root, password: $0), .grant(role: root, to: root), .enable]
      }
    }
  }

  /// Applies an operation after checking that `member` exists. The state machine has no member list
  /// and would accept a mistyped ID.
  package func changeAddresses(
    _ operation: ServiceAddressOperation, naming member: NodeID, _ options: WriteOptions,
    _ completion: @escaping Completion<CommandResult>
  ) {
    submitStep(.membership, completion) { reply throws(ClientError) in
      guard case .membership(let view) = reply else { throw .unexpectedReply }
      guard view.membership.members[member] != nil else {
        throw .badRequest("node \(member.number) is not a member: see `kvctl member ls`")
      }
      self.write(.service(operation), options, completion)
    }
  }

  /// Defines a service address (floating IP). Fails if the IP is a node's address or the cluster's
  /// virtual IP.
  /// - Parameter specifiesHookFailure: Whether the request sets `hookFailureCounts` explicitly. If
  ///   not, that option is enabled for an address with a hook, from feature level 4 on.
  package func defineAddress(
    _ service: ServiceAddress, specifiesHookFailure: Bool, _ options: WriteOptions,
    _ completion: @escaping Completion<CommandResult>
  ) {
    submitStep(.clusterStatus, completion) { reply throws(ClientError) in
      guard case .status(let status) = reply else { throw .unexpectedReply }
      var used = status.nodes.flatMap { node in
        [node.clientAddress, node.peerAddress].map { ($0, "an address of node \(node.id.number)") }
      }
      if let vip = status.vip { used.append((vip.address, "the cluster's own virtual IP")) }
      for (endpoint, owner) in used {
        guard let address = HostPort(endpoint[...]).flatMap({ IPAddress($0.host) }),
          service.addresses.contains(address)
        else { continue }
        throw .badRequest("\(address) is \(owner): choose an unused address")
      }
      guard service.options.startGrace == nil || status.level >= .addressConditions else {
        throw .badRequest(
          "a unit with a network check needs feature \(FeatureLevel.addressConditions): upgrade "
            + "every node and run kvctl cluster upgrade, or use program:NAME")
      }
      var service = service
      if !specifiesHookFailure {
        service.options.hookFailureCounts = service.hook != nil && status.level > FeatureLevel(3)
      }
      self.write(.service(.define(service)), options, completion)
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
    options.fingerprint = options.fingerprint ?? .rights(changes(nil))
    guard let password else { return write(.rights(changes(nil)), options, completion) }
    // Validate sizes before the expensive password hashing.
    do throws(ClientError) { try Command.Operation.rights(changes(nil)).checkSizes() } catch {
      return completion(.failure(error))
    }
    guard let authenticator = services.authenticator else {
      return completion(.failure(.usersNotLoaded))
    }
    let isStillNeeded = { !self.isEnded }
    authenticator.hash(password, isStillNeeded: isStillNeeded) { result in
      guard !self.isEnded else { return }
      switch result {
      case .success(let record): self.write(.rights(changes(record)), options, completion)
      case .failure(let error): completion(.failure(error))
      }
    }
  }
}
