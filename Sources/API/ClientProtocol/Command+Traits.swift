package import BinaryCodec
package import RaftTypes

// Per-operation metadata, shared by the feature level check, the authorizer, the memory limit and
// the audit log.
extension Command.Operation {
  /// The feature level requirement and audit log settings of an operation.
  package struct FeatureAndAuditTraits {
    /// The lowest feature level at which all members can apply the operation.
    package let level: FeatureLevel
    /// The operation's name in the audit log.
    package let auditAction: StaticString
    /// Whether the operation is written to the audit log. False for frequent housekeeping, such as
    /// lease renewals.
    package var isAudited = true
  }

  /// An access that a command may perform and therefore needs permission for.
  package enum RequiredAccess {
    case read(KeyRange)
    /// Writes a key. This is the only kind of access that can grow the store without bound.
    case put(Bytes)
    case delete(KeyRange)
    /// Changes the lifetime of all keys that are attached to the lease.
    case lease(LeaseID)
    /// Deletes the key of a lock's holder, and revokes its lease.
    case release(LockGuard)
    /// A cluster-wide administrative action, such as compaction, that affects all users.
    case cluster
  }

  package var traits: FeatureAndAuditTraits {
    switch self {
    case .put(let put) where put.origin != nil, .putFor(let put, _) where put.origin != nil:
      FeatureAndAuditTraits(level: FeatureLevel(4), auditAction: "put")
    case .transaction(let transaction) where transaction.importsKeys:
      FeatureAndAuditTraits(level: FeatureLevel(4), auditAction: "transaction")
    case .put: FeatureAndAuditTraits(level: .first, auditAction: "put")
    case .delete: FeatureAndAuditTraits(level: .first, auditAction: "delete")
    case .transaction: FeatureAndAuditTraits(level: .first, auditAction: "transaction")
    case .compact: FeatureAndAuditTraits(level: .first, auditAction: "compact")
    case .session: FeatureAndAuditTraits(level: .first, auditAction: "lease", isAudited: false)
    case .putFor: FeatureAndAuditTraits(level: FeatureLevel(2), auditAction: "put")
    case .add: FeatureAndAuditTraits(level: FeatureLevel(2), auditAction: "add")
    case .lease(.grant): FeatureAndAuditTraits(level: FeatureLevel(2), auditAction: "grant a lease")
    case .lease(.revoke): FeatureAndAuditTraits(level: FeatureLevel(2), auditAction: "end a lease")
    case .lease, .settle:
      FeatureAndAuditTraits(level: FeatureLevel(2), auditAction: "lease", isAudited: false)
    case .release: FeatureAndAuditTraits(level: FeatureLevel(2), auditAction: "release")
    case .service(.define(let service)) where service.needsLevel7,
      .service(.redefine(let service, _)) where service.needsLevel7:
      FeatureAndAuditTraits(level: .extendedChecks, auditAction: "change addresses")
    case .service(.define(let service)) where service.options.needsLevel6,
      .service(.redefine(let service, _)) where service.options.needsLevel6:
      FeatureAndAuditTraits(level: FeatureLevel(6), auditAction: "change addresses")
    case .service(.pin(_, .adopt(_, let next, _))) where next.pinToken != nil:
      FeatureAndAuditTraits(level: .timeBasedFencingTokens, auditAction: "change addresses")
    case .service(let operation) where operation.concernsElection:
      FeatureAndAuditTraits(level: FeatureLevel(7), auditAction: "change addresses")
    case .service(.resume):
      FeatureAndAuditTraits(level: FeatureLevel(6), auditAction: "change addresses")
    case .service(let operation) where operation.needsLevel5:
      FeatureAndAuditTraits(level: FeatureLevel(5), auditAction: "change addresses")
    case .service(.define(let service)) where service.needsLevel4:
      FeatureAndAuditTraits(level: FeatureLevel(4), auditAction: "change addresses")
    case .service: FeatureAndAuditTraits(level: FeatureLevel(2), auditAction: "change addresses")
    case .raiseRevision:
      FeatureAndAuditTraits(level: FeatureLevel(3), auditAction: "raise the revision")
    case .auth(let changes) where changes.contains(where: \.needsLevel7):
      FeatureAndAuditTraits(level: .credentialLifecycle, auditAction: "change users")
    case .auth: FeatureAndAuditTraits(level: FeatureLevel(3), auditAction: "change users")
    case .quota: FeatureAndAuditTraits(level: FeatureLevel(6), auditAction: "change a quota")
    }
  }

  /// Returns whether `predicate` is true for any of the accesses that the operation may perform.
  /// Both branches of a transaction are checked.
  ///
  /// Do not reorder the checks: the order determines which missing permission is reported, and all
  /// replicas must report the same one.
  package func hasAccess(where predicate: (RequiredAccess) -> Bool) -> Bool {
    switch self {
    case .put(let put), .putFor(let put, _):
      predicate(.put(put.key)) || (put.wantsPrevious && predicate(.read(.key(put.key))))
        || put.lease.map { predicate(.lease($0)) } == true
        // A put that specifies its key's create revision (`origin`) needs administrative
        // permission. Lock waiters are ordered by create revision, so such a put could jump the
        // queue and steal a lock.
        || (put.origin != nil && predicate(.cluster))
    case .delete(let delete):
      predicate(.delete(delete.range)) || (delete.wantsPrevious && predicate(.read(delete.range)))
    case .transaction(let transaction):
      transaction.compare.contains { predicate(.read($0.range)) }
        || transaction.success.contains { $0.hasAccess(where: predicate) }
        || transaction.failure.contains { $0.hasAccess(where: predicate) }
    case .add(let increment):
      predicate(.read(.key(increment.key))) || predicate(.put(increment.key))
    case .lease(.renew(let leases)): leases.contains { predicate(.lease($0)) }
    case .lease(.revoke(let lease)): predicate(.lease(lease))
    case .release(let lock): predicate(.release(lock))
    // These operations need no key permissions. The session and idempotency key tables check
    // ownership themselves.
    case .lease(.grant), .session, .settle, Self.timePasses: false
    case .lease(.pass), .compact, .raiseRevision, .service, .auth, .quota: predicate(.cluster)
    }
  }

  /// Whether the operation may write a key or create a lease. A leader that has reached its memory
  /// limit admits such operations only from its reserve.
  package var addsData: Bool {
    if case .lease(.grant) = self { return true }
    return hasAccess { if case .put = $0 { true } else { false } }
  }
}

extension AuthChange {
  fileprivate var needsLevel7: Bool {
    switch self {
    case .rotatePassword, .renewToken: true
    case .enable, .disable, .addUser, .setPassword, .removeUser, .grant, .revoke, .addRole,
      .removeRole, .permit, .forbid:
      false
    }
  }
}

extension Transaction {
  /// Whether neither branch has a put or a delete.
  package var isReadOnly: Bool {
    !hasStep { step in
      switch step {
      case .put, .delete: true
      case .range, .transaction: false
      }
    }
  }

  fileprivate var importsKeys: Bool {
    hasStep { if case .put(let put) = $0 { put.origin != nil } else { false } }
  }

  private func hasStep(where predicate: (Step) -> Bool) -> Bool {
    func matches(_ step: Step) -> Bool {
      guard case .transaction(let nested) = step else { return predicate(step) }
      return nested.hasStep(where: predicate)
    }
    return success.contains(where: matches) || failure.contains(where: matches)
  }
}

extension Transaction.Step {
  package func hasAccess(where predicate: (Command.Operation.RequiredAccess) -> Bool) -> Bool {
    switch self {
    case .put(let put): Command.Operation.put(put).hasAccess(where: predicate)
    case .delete(let delete): Command.Operation.delete(delete).hasAccess(where: predicate)
    case .range(let query): predicate(.read(query.range))
    case .transaction(let inner): Command.Operation.transaction(inner).hasAccess(where: predicate)
    }
  }
}
