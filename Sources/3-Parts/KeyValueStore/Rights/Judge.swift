internal import BinaryCodec
public import ClientProtocol
internal import Determinism
internal import RaftTypes

/// The one place where it is decided what a caller may do: of writes while they are applied, of
/// reads on the state that they read (pitfall 59).
///
/// What counts is what a request could touch, not what it happens to find: every key of a range,
/// both branches of a transaction. So a refusal tells nothing of the keys.
struct Judge {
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

  func write(_ range: KeyRange) throws(StoreRefusal) {
    guard writes.cover(range) else { throw .forbidden(.write) }
  }

  /// Whoever touches a lease touches the keys that live with it.
  func write(_ lease: LeaseID) throws(StoreRefusal) {
    guard hasAllKeys(of: lease, writes) else { throw .forbidden(.write) }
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
    switch command.operation {
    case .put(let put), .putFor(let put, _): try check(put)
    case .delete(let delete): try check(delete)
    case .transaction(let transaction): try check(transaction)
    case .lease(let operation): try check(operation)
    case .add(let addition):
      try read(.key(addition.key))
      try write(.key(addition.key))
    case .release(let lock):
      try write(lock.places)
      if let place = state.place(of: lock), place.info.hasLease { try write(LeaseID(place.lease)) }
    // They belong to who made them, which is seen where they are looked up.
    case .session, .settle, Command.Operation.timePasses: break
    case .compact, .raiseRevision, .service, .rights: throw .forbidden(.everything)
    }
  }

  private func check(_ put: Put) throws(StoreRefusal) {
    try write(.key(put.key))
    if put.wantsPrevious { try read(.key(put.key)) }
    if let lease = put.lease { try write(lease) }
  }

  private func check(_ delete: Delete) throws(StoreRefusal) {
    try write(delete.range)
    if delete.wantsPrevious { try read(delete.range) }
  }

  private func check(_ transaction: Transaction) throws(StoreRefusal) {
    for comparison in transaction.compare { try read(comparison.range) }
    for step in transaction.success + transaction.failure {
      switch step {
      case .put(let put): try check(put)
      case .delete(let delete): try check(delete)
      case .range(let query): try read(query.range)
      case .transaction(let inner): try check(inner)
      }
    }
  }

  private func check(_ operation: LeaseOperation) throws(StoreRefusal) {
    switch operation {
    case .grant: break
    case .renew(let leases): for lease in leases { try write(lease) }
    case .revoke(let lease): try write(lease)
    case .pass: throw .forbidden(.everything)
    }
  }

  // MARK: Other requests

  func check(_ request: ClientRequest) throws(StoreRefusal) {
    switch request {
    case .read(let query, _), .awaitChange(let query, _): try read(query.range)
    case .watch(let query): try read(query.range)
    case .examine(let question, _): try check(question)
    // Judged when it is applied.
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
  private func judge(for caller: Caller?) throws(StoreRefusal) -> Judge? {
    guard rights.isEnabled else { return nil }
    guard let caller else { throw .notSignedIn }
    guard case .user(let name, let password) = caller else { return nil }
    guard let user = rights.users[name], password == 0 || password == user.number else {
      throw .signInAgain
    }
    return user.roles.contains(RightsChange.root) ? nil : Judge(self, user)
  }

  /// Why the caller of a command may not have it done; nil: he may.
  func refusal(of command: Command) -> StoreRefusal? {
    do throws(StoreRefusal) {
      try judge(for: command.caller)?.check(command)
      return nil
    } catch {
      return error
    }
  }

  /// Why `caller` may not ask this of the present state; nil: he may.
  func refusal(of request: ClientRequest, by caller: Caller?) -> StoreRefusal? {
    do throws(StoreRefusal) {
      try judge(for: caller)?.check(request)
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
