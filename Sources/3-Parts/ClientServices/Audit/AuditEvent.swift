package import BinaryCodec
internal import ClientProtocol

/// Where audit events go.
package protocol AuditSink: AnyObject {
  func record(_ event: AuditEvent)
}

/// A change or a denied attempt. It holds no value, password, token or web session ID.
package struct AuditEvent: Hashable, Sendable {
  /// Nil: unauthenticated, or unknown.
  package let user: String?
  package let action: String
  /// A range appears as its start and its end.
  package private(set) var keys: [Bytes] = []
  /// `done`, `unknown` for a change that may have been applied, or an error code.
  package let outcome: String

  package init(user: String?, action: String, outcome: String) {
    self.user = user
    self.action = action
    self.outcome = outcome
  }

  /// Nil if the call was neither denied nor could have changed anything.
  init?(_ call: ClientCall, _ response: ClientReply.Body) {
    var error: ClientError?
    var result: CommandResult.Outcome?
    if case .failed(let failure) = response { error = failure }
    if case .written(let written) = response { result = written.outcome }
    if case .refused(let refusal)? = result { error = ClientError(refusal) }
    let denial = error.flatMap { $0.isDenial ? $0 : nil }
    guard denial != nil || error?.outcome != .notApplied else { return nil }
    let subject = Subject(call.request, result, isDenied: denial != nil)
    guard denial != nil || subject.isChange else { return nil }
    self.init(
      user: call.caller?.name, action: subject.action,
      outcome: denial?.code.rawValue ?? (error?.outcome == .unknown ? "unknown" : "done"))
    keys = subject.keys.map(WebSession.redacted)
  }
}

/// What a request is about.
private struct Subject {
  var action = "status"
  var keys: [Bytes] = []
  var isChange = false

  init(_ request: ClientRequest, _ result: CommandResult.Outcome?, isDenied: Bool) {
    switch request {
    case .write(let bytes):
      guard let operation = (try? Command(decoding: bytes))?.operation else { return }
      describe(operation, result, isDenied: isDenied)
    case .read(let query, _), .awaitChange(let query, _):
      (action, keys) = ("read", query.range.ends)
    case .watch(let query): (action, keys) = ("watch", query.range.ends)
    case .examine(.keys(let named), _): (action, keys) = ("read", named)
    case .examine: action = "look"
    case .clusterStatus, .membership, .services: break
    case .transferLeadership: (action, isChange) = ("move the leadership", true)
    case .takeSnapshot: (action, isChange) = ("take a snapshot", true)
    case .changeMembership: (action, isChange) = ("change the members", true)
    case .raiseLevel: (action, isChange) = ("upgrade", true)
    }
  }

  private mutating func describe(
    _ operation: Command.Operation, _ result: CommandResult.Outcome?, isDenied: Bool
  ) {
    (action, isChange) = ("\(operation.traits.auditAction)", operation.traits.isAudited)
    if case .rights(let changes) = operation {
      action = changes.map(\.auditAction).joined(separator: ", ")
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

  private mutating func collectWrites(of transaction: Transaction, _ result: TransactionResult) {
    for pair in zip(result.succeeded ? transaction.success : transaction.failure, result.steps) {
      if case (.transaction(let inner), .transaction(let outcome)) = pair {
        collectWrites(of: inner, outcome)
      } else {
        _ = pair.0.hasAccess { collect($0, includingReads: false) }
      }
    }
  }

  /// - Returns: false, to see every access.
  private mutating func collect(_ access: Command.Operation.Access, includingReads: Bool) -> Bool {
    switch access {
    case .put(let key): keys.append(key)
    case .delete(let range): keys += range.ends
    case .read(let range): if includingReads { keys += range.ends }
    case .release(let lock): keys.append(lock.name)
    case .lease, .cluster: break
    }
    return false
  }
}

extension KeyRange {
  fileprivate var ends: [Bytes] {
    switch end {
    case .single: [start]
    case .before(let end): [start, end]
    // As in etcd's API.
    case .unbounded: [start, [0]]
    }
  }
}

extension RightsChange {
  fileprivate var auditAction: String {
    switch self {
    case .enable: "have users sign in"
    case .disable: "let everybody in"
    case .addUser(let user, _): "add the user \(user)"
    case .setPassword(let user, _): "change the password of \(user)"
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
