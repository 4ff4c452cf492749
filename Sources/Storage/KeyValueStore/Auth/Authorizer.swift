internal import BinaryCodec
public import ClientProtocol
internal import Determinism
internal import RaftTypes

/// Checks one user's permissions. A write is checked when it is applied, and a read against the
/// state that it reads (pitfall 59).
///
/// The check covers every key that a request could touch, whether or not it exists: whole ranges,
/// and both branches of a transaction. A rejection therefore reveals nothing about the stored keys.
struct Authorizer {
  let state: StoreView
  private let reads: [KeyRangeSet]
  private let writes: [KeyRangeSet]

  fileprivate init(_ state: StoreView, _ user: AuthUser) {
    self.state = state
    let roles = user.roles.compactMap { state.auth.roles[$0] }
    reads = roles.map(\.read)
    writes = roles.map(\.write)
  }

  func checkRead(_ range: KeyRange) throws(StoreRejection) {
    guard reads.cover(range) else { throw .forbidden(.read) }
  }

  func checkRead(_ lease: LeaseID) throws(StoreRejection) {
    guard coversAllKeys(of: lease, reads) else { throw .forbidden(.read) }
  }

  /// Whether `permissions` cover every key attached to `lease`. Needs one lookup per permission
  /// range rather than one per key.
  private func coversAllKeys(of lease: LeaseID, _ permissions: [KeyRangeSet]) -> Bool {
    var next: Bytes? = []
    while let start = next, let key = state.firstKey(of: lease, from: start) {
      guard let span = permissions.compactMap({ $0.span(containing: key) }).first else {
        return false
      }
      next = span.high
    }
    return true
  }

  // MARK: Writes

  func check(_ command: Command) throws(StoreRejection) {
    if let lock = command.lock { try checkRead(lock.places) }
    var missing: Privilege?
    _ = command.operation.hasAccess { access in
      missing = missingPermission(for: access)
      return missing != nil
    }
    if let missing, !changesOwnPassword(command) { throw .forbidden(missing) }
  }

  /// Only the current password counts, so that a replaced one cannot take the account back.
  private func changesOwnPassword(_ command: Command) -> Bool {
    guard case .auth(let changes) = command.operation, changes.count == 1,
      case .rotatePassword(let name, _, _) = changes[0],
      let version = state.auth.users[name]?.passwordVersion
    else { return false }
    return version != 0 && command.caller == .user(name, password: version)
  }

  private func missingPermission(for access: Command.Operation.RequiredAccess) -> Privilege? {
    switch access {
    case .read(let range): return reads.cover(range) ? nil : .read
    case .put(let key): return writes.cover(.key(key)) ? nil : .write
    case .delete(let range): return writes.cover(range) ? nil : .write
    case .lease(let lease): return coversAllKeys(of: lease, writes) ? nil : .write
    case .release(let lock):
      guard writes.cover(lock.places) else { return .write }
      guard let holder = state.lockRecord(of: lock), holder.info.hasLease else { return nil }
      return missingPermission(for: .lease(LeaseID(holder.lease)))
    case .cluster: return .everything
    }
  }

  // MARK: Other requests

  func check(_ request: ClientRequest) throws(StoreRejection) {
    switch request {
    case .read(let query, _), .awaitChange(let query, _): try checkRead(query.range)
    case .watch(let query): try checkRead(query.range)
    case .examine(let stateQuery, _): try check(stateQuery)
    // Writes need no check here, because their permissions are checked when their log entry is
    // applied.
    case .write: break
    case .clusterStatus, .membership, .services(.overview): break
    case .transferLeadership, .takeSnapshot, .changeMembership, .raiseLevel, .services(.report),
      .services(.forcePin), .services(.take):
      throw .forbidden(.everything)
    }
  }

  private func check(_ query: StateQuery) throws(StoreRejection) {
    switch query {
    case .lease(let lease, _): try checkRead(lease)
    // Listing leases requires read access to all keys, because checking the keys of up to a million
    // leases would be too slow.
    case .leases: try checkRead(.all)
    case .keys(let keys): for key in keys { try checkRead(.key(key)) }
    // A history leaves out the keys that the caller may not read.
    case .history(let query):
      guard reads.contains(where: { $0.overlaps(query.range) }) else { throw .forbidden(.read) }
    // These need no permission, because they return only data that the caller may see.
    case .operation, .auth, .usersAndRoles: break
    case .revision, .writing: break
    }
  }
}

extension StoreView {
  /// Returns the permission checker for `caller`, or nil if the caller has unrestricted access.
  /// Throws if credentials are required but missing or outdated.
  func authorizer(for caller: Caller?) throws(StoreRejection) -> Authorizer? {
    guard auth.isEnabled else { return nil }
    guard let caller else { throw .notSignedIn }
    guard case .user(let name, let password) = caller else { return nil }
    guard let user = auth.users[name], user.accepts(version: password) else { throw .signInAgain }
    return user.roles.contains(AuthChange.root) ? nil : Authorizer(self, user)
  }

  /// The authorization error for the command's caller, or nil if the command is allowed.
  func rejection(of command: Command) -> StoreRejection? {
    do throws(StoreRejection) {
      try authorizer(for: command.caller)?.check(command)
      return nil
    } catch {
      return error
    }
  }

  /// The authorization error for `caller` making `request`, or nil if it is allowed.
  func rejection(of request: ClientRequest, by caller: Caller?) -> StoreRejection? {
    do throws(StoreRejection) {
      try authorizer(for: caller)?.check(request)
      return nil
    } catch {
      return error
    }
  }
}

extension Store {
  /// The authorization error for `caller` making `request`, or nil if it is allowed. Writes are
  /// authorized later, when they are applied.
  package func rejection(of request: ClientRequest, by caller: Caller?) -> StoreRejection? {
    contents.auth.isEnabled ? contents.rejection(of: request, by: caller) : nil
  }

  /// The users and roles that `caller` is allowed to see.
  public func auth(for caller: Caller?) -> AuthView { contents.auth.view(for: caller) }

  /// The named user and role, if they exist and `caller` is allowed to see them.
  package func authView(for caller: Caller?, user: String?, role: String?) -> AuthView {
    contents.auth.view(for: caller, user: user, role: role)
  }
}
