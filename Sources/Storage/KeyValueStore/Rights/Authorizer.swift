internal import BinaryCodec
public import ClientProtocol
internal import Determinism
internal import RaftTypes

/// Decides what a user may do: for a write when it is applied, for a read on the state that it
/// reads (pitfall 59).
///
/// It checks what a request could touch, not what it finds: every key of a range, both branches of
/// a transaction. So a rejection reveals nothing about the keys.
struct Authorizer {
  let state: StoreView
  private let reads: [Coverage]
  private let writes: [Coverage]

  fileprivate init(_ state: StoreView, _ user: RightsTable.User) {
    self.state = state
    let roles = user.roles.compactMap { state.rights.roles[$0] }
    reads = roles.map(\.read)
    writes = roles.map(\.write)
  }

  func read(_ range: KeyRange) throws(StoreRefusal) {
    guard reads.cover(range) else { throw .forbidden(.read) }
  }

  func read(_ lease: LeaseID) throws(StoreRefusal) {
    guard hasAllKeys(of: lease, reads) else { throw .forbidden(.read) }
  }

  /// One step for each permission, however many keys lie in it.
  private func hasAllKeys(of lease: LeaseID, _ rights: [Coverage]) -> Bool {
    var next: Bytes? = []
    while let start = next, let key = state.firstKey(of: lease, from: start) {
      guard let span = rights.compactMap({ $0.span(around: key) }).first else { return false }
      next = span.high
    }
    return true
  }

  // MARK: Writes

  func check(_ command: Command) throws(StoreRefusal) {
    if let lock = command.lock { try read(lock.places) }
    var missing: Right?
    _ = command.operation.hasAccess { access in
      missing = missingPermission(for: access)
      return missing != nil
    }
    if let missing { throw .forbidden(missing) }
  }

  private func missingPermission(for access: Command.Operation.Access) -> Right? {
    switch access {
    case .read(let range): return reads.cover(range) ? nil : .read
    case .put(let key): return writes.cover(.key(key)) ? nil : .write
    case .delete(let range): return writes.cover(range) ? nil : .write
    case .lease(let lease): return hasAllKeys(of: lease, writes) ? nil : .write
    case .release(let lock):
      guard writes.cover(lock.places) else { return .write }
      guard let holder = state.place(of: lock), holder.info.hasLease else { return nil }
      return missingPermission(for: .lease(LeaseID(holder.lease)))
    case .cluster: return .everything
    }
  }

  // MARK: Other requests

  func check(_ request: ClientRequest) throws(StoreRefusal) {
    switch request {
    case .read(let query, _), .awaitChange(let query, _): try read(query.range)
    case .watch(let query): try read(query.range)
    case .examine(let question, _): try check(question)
    // Authorizerd when it is applied.
    case .write: break
    case .clusterStatus, .membership, .services(.overview): break
    case .transferLeadership, .takeSnapshot, .changeMembership, .raiseLevel, .services(.report):
      throw .forbidden(.everything)
    }
  }

  private func check(_ question: Examination) throws(StoreRefusal) {
    switch question {
    case .lease(let lease, _): try read(lease)
    // Whose keys hang on them is not looked at: there may be a million.
    case .leases: try read(.all)
    case .keys(let keys): for key in keys { try read(.key(key)) }
    // Their answers hold only what is the caller's own.
    case .operation, .rights: break
    case .revision, .writing: break
    }
  }
}

extension StoreView {
  /// - Returns: nil when the caller may do everything.
  func authorizer(for caller: Caller?) throws(StoreRefusal) -> Authorizer? {
    guard rights.isEnabled else { return nil }
    guard let caller else { throw .notSignedIn }
    guard case .user(let name, let password) = caller else { return nil }
    guard let user = rights.users[name], password == 0 || password == user.number else {
      throw .signInAgain
    }
    return user.roles.contains(RightsChange.root) ? nil : Authorizer(self, user)
  }

  /// Why the caller of a command may not have it done; nil: he may.
  func refusal(of command: Command) -> StoreRefusal? {
    do throws(StoreRefusal) {
      try authorizer(for: command.caller)?.check(command)
      return nil
    } catch {
      return error
    }
  }

  /// Why `caller` may not ask this of the present state; nil: he may.
  func refusal(of request: ClientRequest, by caller: Caller?) -> StoreRefusal? {
    do throws(StoreRefusal) {
      try authorizer(for: caller)?.check(request)
      return nil
    } catch {
      return error
    }
  }
}

extension Store {
  /// Why `caller` may not ask this of the present state; nil: he may. Commands are judged while
  /// they are applied.
  public func refusal(of request: ClientRequest, by caller: Caller?) -> StoreRefusal? {
    contents.rights.isEnabled ? contents.refusal(of: request, by: caller) : nil
  }

  /// Who may do what, as far as `caller` may know it.
  public func rights(for caller: Caller?) -> RightsView { contents.rights.view(for: caller) }
}
