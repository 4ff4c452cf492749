internal import BinaryCodec
internal import ClientProtocol
internal import RaftTypes

/// A deliberately simple reference model of authorization. To check access to a key range, it tests
/// every key in the range at which a permission begins or ends.
struct AuthReferenceModel {
  private var isEnabled = false
  private var users: [String: Set<String>] = [:]
  private var roles: [String: [Permission]] = [:]

  mutating func apply(_ changes: [AuthChange]) -> CommandResult.Outcome {
    var next = self
    for change in changes {
      if let error = next.apply(change) { return .refused(.auth(error)) }
    }
    self = next
    return .authChanged
  }

  /// Applies one change to users or roles and returns its error, if any. Supports only the changes
  /// that simulated clients make.
  private mutating func apply(_ change: AuthChange) -> AuthChangeError? {
    switch change {
    case .enable: isEnabled = true
    case .addUser(let user, _):
      guard users[user] == nil else { return .userExists }
      users[user] = []
    case .addRole(let role):
      guard roles[role] == nil else { return .roleExists }
      roles[role] = []
    case .grant(let role, let user): users[user]?.insert(role)
    case .revoke(let role, let user):
      guard users[user]?.remove(role) != nil else { return .roleNotGranted }
    case .permit(let role, let permission):
      roles[role]?.removeAll { $0.range == permission.range }
      roles[role]?.append(permission)
    case .forbid(let role, let range):
      guard roles[role]?.contains(where: { $0.range == range }) == true else {
        return .permissionNotGranted
      }
      roles[role]?.removeAll { $0.range == range }
    case .disable, .setPassword, .rotatePassword, .renewToken, .removeUser, .removeRole:
      preconditionFailure("nobody asks that")
    }
    return nil
  }

  private static func contains(_ range: KeyRange, _ key: String) -> Bool {
    let start = String(decoding: range.start, as: UTF8.self)
    switch range.end {
    case .single: return key == start
    case .before(let end): return key >= start && key < String(decoding: end, as: UTF8.self)
    case .unbounded: return key >= start
    }
  }

  /// The keys in `range` at which a permission can begin or end. Simulated keys are ASCII.
  private func boundaryKeys(of range: KeyRange) -> [String] {
    let all = roles.values.joined().map(\.range)
    return ([range] + all).flatMap { range in
      let start = String(decoding: range.start, as: UTF8.self)
      guard case .before(let end) = range.end else { return [start, start + "\0"] }
      return [start, String(decoding: end, as: UTF8.self)]
    }.filter { Self.contains(range, $0) }
  }

  private func isPermitted(
    _ user: String, _ range: KeyRange, _ matches: (Permission.Access) -> Bool
  ) -> Bool {
    let permissions = users[user]?.flatMap { roles[$0] ?? [] } ?? []
    return boundaryKeys(of: range).allSatisfy { key in
      permissions.contains { matches($0.access) && Self.contains($0.range, key) }
    }
  }

  /// The reason a read is denied, or nil if it is permitted.
  func rejection(of range: KeyRange, by caller: Caller?) -> StoreRejection? {
    guard isEnabled else { return nil }
    guard let caller else { return .notSignedIn }
    guard let user = caller.name, users[user]?.contains("root") != true else { return nil }
    return isPermitted(user, range, \.reads) ? nil : .forbidden(.read)
  }

  /// The reason a command is denied, based on its first missing permission, or nil if it is
  /// permitted.
  func rejection(
    of command: Command, leaseKeys: @escaping (LeaseID) -> [Bytes]
  ) -> StoreRejection? {
    guard isEnabled else { return nil }
    guard let caller = command.caller else { return .notSignedIn }
    guard let user = caller.name, users[user]?.contains("root") != true else { return nil }
    for required in RequiredPermission.all(of: command, leaseKeys) {
      switch required {
      case .read(let range) where !isPermitted(user, range, \.reads): return .forbidden(.read)
      case .write(let range) where !isPermitted(user, range, \.writes): return .forbidden(.write)
      case .everything: return .forbidden(.everything)
      case .read, .write: break
      }
    }
    return nil
  }
}

private enum RequiredPermission {
  case read(KeyRange)
  case write(KeyRange)
  case everything

  static func all(
    of command: Command, _ leaseKeys: @escaping (LeaseID) -> [Bytes]
  ) -> [RequiredPermission] {
    let lock = command.lock.map { [RequiredPermission.read($0.places)] } ?? []
    let lease = { (id: LeaseID) in leaseKeys(id).map { RequiredPermission.write(.key($0)) } }
    switch command.operation {
    case .put(let put), .putFor(let put, _): return lock + all(of: put, lease)
    case .delete(let delete): return lock + all(of: delete)
    case .transaction(let transaction): return lock + all(of: transaction, lease)
    case .add(let addition): return lock + [.read(.key(addition.key)), .write(.key(addition.key))]
    case .lease(.renew(let leases)): return lock + leases.flatMap(lease)
    case .lease(.revoke(let id)): return lock + lease(id)
    case .lease(.grant), .session, .settle, .compact(Revision(0)): return lock
    // Releasing a lock revokes the holder's lease. In the simulator, the only key attached to that
    // lease is the holder's entry in the lock's wait queue. Write permission on the queue's key
    // range is therefore enough.
    case .release(let guarded): return lock + [.write(guarded.places)]
    case .lease(.pass), .compact, .raiseRevision, .service, .auth, .quota:
      return lock + [.everything]
    }
  }

  private static func all(of put: Put, _ lease: (LeaseID) -> [RequiredPermission])
    -> [RequiredPermission]
  {
    [.write(.key(put.key))] + (put.wantsPrevious ? [.read(.key(put.key))] : [])
      + (put.lease.map(lease) ?? [])
  }

  private static func all(of delete: Delete) -> [RequiredPermission] {
    [.write(delete.range)] + (delete.wantsPrevious ? [.read(delete.range)] : [])
  }

  private static func all(of transaction: Transaction, _ lease: (LeaseID) -> [RequiredPermission])
    -> [RequiredPermission]
  {
    transaction.compare.map { RequiredPermission.read($0.range) }
      + (transaction.success + transaction.failure).flatMap { step -> [RequiredPermission] in
        switch step {
        case .put(let put): all(of: put, lease)
        case .delete(let delete): all(of: delete)
        case .range(let query): [.read(query.range)]
        case .transaction(let inner): all(of: inner, lease)
        }
      }
  }
}
