internal import BinaryCodec
internal import ClientProtocol
internal import RaftTypes

/// The action and target of a request, as recorded in the audit log.
struct AuditedAction {
  var action = "status"
  var detail: String?
  var keys: [Bytes] = []
  var isChange = false

  init(_ request: ClientRequest, _ result: CommandResult.Outcome?, isDenied: Bool) {
    switch request {
    case .write(let bytes):
      guard let operation = (try? Command(decoding: bytes))?.operation else { return }
      describe(operation, result, isDenied: isDenied)
    case .read(let query, _), .awaitChange(let query, _):
      (action, keys) = ("read", query.range.bounds)
    case .watch(let query): (action, keys) = ("watch", query.range.bounds)
    case .examine(.keys(let requestedKeys), _): (action, keys) = ("read", requestedKeys)
    case .examine(.history(let query), _): (action, keys) = ("read", query.range.bounds)
    case .examine(.lease(let lease, _), _): (action, detail) = ("look", "lease \(lease.number)")
    case .examine(.leases, _): (action, detail) = ("look", "all leases")
    case .examine: action = "look"
    case .services(.forcePin(let name, let isPinned)):
      (action, isChange) = ("change addresses", true)
      detail = "\(isPinned ? "pin" : "unpin") \(name) without a quorum"
    case .services(.take(let name, let isTaken)):
      (action, isChange) = ("change addresses", true)
      detail = "\(isTaken ? "take" : "release") \(name) on this host"
    case .clusterStatus, .membership, .services: break
    case .transferLeadership(let target):
      (action, isChange) = ("move the leadership", true)
      detail = target.map { "to node \($0.number)" }
    case .takeSnapshot: (action, isChange) = ("take a snapshot", true)
    case .changeMembership(let change):
      (action, detail, isChange) = ("change the members", change.auditDetail, true)
    case .raiseLevel: (action, isChange) = ("upgrade", true)
    }
  }

  private mutating func describe(
    _ operation: Command.Operation, _ result: CommandResult.Outcome?, isDenied: Bool
  ) {
    (action, isChange) = ("\(operation.traits.auditAction)", operation.traits.isAudited)
    detail = operation.auditDetail
    if case .quota(let quota) = operation {
      keys.append(quota.prefix)
      detail =
        "size \(quota.size?.description ?? "none"), keys \(quota.keys?.description ?? "none")"
    }
    if case .auth(let changes) = operation {
      action = changes.map(\.auditAction).joined(separator: ", ")
      for change in changes { collectPermission(of: change) }
      if case .renewToken? = changes.first { isChange = false }
    }
    guard case .transaction(let transaction) = operation else {
      _ = operation.hasAccess { collect($0, includingReads: false) }
      return
    }
    if case .transaction(let outcome)? = result {
      collectWrites(of: transaction, outcome)
    } else {
      _ = operation.hasAccess { collect($0, includingReads: isDenied) }
    }
    isChange = !keys.isEmpty
  }

  private mutating func collectPermission(of change: AuthChange) {
    if case .forbid(_, let range) = change { keys += range.bounds }
    guard case .permit(_, let permission) = change else { return }
    keys += permission.range.bounds
    detail = (permission.access.reads ? "read" : "") + (permission.access.writes ? "write" : "")
  }

  private mutating func collectWrites(of transaction: Transaction, _ result: TransactionResult) {
    for pair in zip(result.succeeded ? transaction.success : transaction.failure, result.steps) {
      if case (.transaction(let inner), .transaction(let outcome)) = pair {
        collectWrites(of: inner, outcome)
      } else {
        _ = pair.0.hasAccess { collect($0, includingReads: false) }
      }
    }
  }

  /// - Returns: Always false, so that `hasAccess` visits every access.
  private mutating func collect(_ access: Command.Operation.RequiredAccess, includingReads: Bool)
    -> Bool
  {
    switch access {
    case .put(let key): keys.append(key)
    case .delete(let range): keys += range.bounds
    case .read(let range): if includingReads { keys += range.bounds }
    case .release(let lock): keys.append(lock.name)
    case .lease, .cluster: break
    }
    return false
  }
}

extension KeyRange {
  fileprivate var bounds: [Bytes] {
    switch end {
    case .single: [start]
    case .before(let end): [start, end]
    // As in etcd's API, a range end of one zero byte means unbounded.
    case .unbounded: [start, [0]]
    }
  }
}

extension Command.Operation {
  fileprivate var auditDetail: String? {
    switch self {
    case .lease(.grant(let lease?, _)), .lease(.revoke(let lease)): "lease \(lease.number)"
    case .compact(let revision), .raiseRevision(let revision): "revision \(revision.number)"
    case .service(.define(let definition)), .service(.redefine(let definition, _)):
      "define \(definition.address)"
    case .service(.remove(let address)), .service(.removeVersion(let address, _)):
      "remove \(address)"
    case .service(.move(let address, let node)): "move \(address) to node \(node.number)"
    case .service(.pin(let address, .pin)): "pin \(address)"
    case .service(.pin(let address, .unpin)): "unpin \(address)"
    case .service(.pin(let address, .hostIsOff(let node))):
      "unpin \(address), confirming that the host of node \(node.number) is off"
    case .service(.drain(let node, let isDrained)):
      "\(isDrained ? "drain" : "undrain") node \(node.number)"
    case _: nil
    }
  }
}

extension MembershipChange {
  fileprivate var auditDetail: String {
    switch self {
    case .add(let member): "add node \(member.id.number)"
    case .addLearner(let member): "add node \(member.id.number) as a learner"
    case .promote(let node): "promote node \(node.number)"
    case .demote(let node): "demote node \(node.number)"
    case .remove(let node): "remove node \(node.number)"
    case .replace(let node, let member): "replace node \(node.number) by node \(member.id.number)"
    case .move(let endpoints): "readdress" + endpoints.map { " node \($0.id.number)" }.joined()
    }
  }
}

extension AuthChange {
  fileprivate var auditAction: String {
    switch self {
    case .enable: "have users sign in"
    case .disable: "let everybody in"
    case .addUser(let user, _): "add the user \(user)"
    case .setPassword(let user, _): "change the password of \(user)"
    case .rotatePassword(let user, _, let overlap):
      "change the password of \(user)" + (overlap > 0 ? ", with an overlap of \(overlap) ms" : "")
    case .renewToken(let user, _): "renew a token of \(user)"
    case .removeUser(let user): "remove the user \(user)"
    case .grant(let role, let user): "grant \(role) to \(user)"
    case .revoke(let role, let user): "revoke \(role) from \(user)"
    case .addRole(let role): "add the role \(role)"
    case .removeRole(let role): "remove the role \(role)"
    case .permit(let role, _): "permit \(role) more"
    case .forbid(let role, _): "permit \(role) less"
    }
  }
}
