package import BinaryCodec
package import ClientProtocol

/// A destination for audit events.
package protocol AuditSink: AnyObject {
  func record(_ event: AuditEvent)
}

/// An audit log entry for a state change or a denied request. It never contains a stored value,
/// password, token or web session ID.
package struct AuditEvent: Hashable, Sendable {
  /// Nil if the caller is unauthenticated or is not a known user.
  package let user: String?
  /// The IP address at the other end of the client's connection. Nil for the node's own requests.
  package let address: String?
  package let action: String
  /// The target of the action, other than keys: a lease, a member or an address.
  package private(set) var detail: String?
  /// The keys that the action affects. A key range is listed as two elements: its start and its
  /// end.
  package private(set) var keys: [Bytes] = []
  /// The store's revision after an applied write. Nil if a write to keys changed none, because the
  /// revision is then that of someone else's write.
  package private(set) var revision: Revision?
  /// `done`, `unknown` for a change that may have been applied, or an error code.
  package let outcome: String

  package init(user: String?, address: String? = nil, action: String, outcome: String) {
    self.user = user
    self.address = address
    self.action = action
    self.outcome = outcome
  }

  /// Creates the audit event for a completed call. Returns nil if the call is not audited: a read
  /// that was not denied, or a change that failed with a retryable error before reaching the Raft
  /// log.
  init?(_ call: ClientCall, from address: String?, _ response: ClientReply.Body) {
    var error: ClientError?
    var result: CommandResult.Outcome?
    if case .failed(let failure) = response { error = failure }
    if case .written(let written) = response { result = written.outcome }
    if case .refused(let rejection)? = result { error = ClientError(rejection) }
    let isDenied = error?.isDenial == true
    if let error, result == nil, error.outcome == .notApplied, error.retryable { return nil }
    let subject = AuditedAction(call.request, result, isDenied: isDenied)
    guard isDenied || subject.isChange else { return nil }
    let outcome =
      switch error?.outcome {
      case .notApplied: error?.code.rawValue
      case .unknown: "unknown"
      case _: String?.none
      }
    self.init(
      user: call.caller?.name, address: address, action: subject.action, outcome: outcome ?? "done")
    detail = subject.detail
    if case .written(let written) = response, error == nil, !written.outcome.changedNoKey {
      revision = written.revision
    }
    keys = subject.keys.map(WebSession.redacted)
  }
}

extension CommandResult.Outcome {
  fileprivate var changedNoKey: Bool {
    if case .transaction(let result) = self { return !result.changedKeys }
    return if case .deleted(0, _) = self { true } else { false }
  }
}

extension TransactionResult {
  fileprivate var changedKeys: Bool {
    steps.contains { step in
      switch step {
      case .put: true
      case .deleted(let count, _): count > 0
      case .range: false
      case .transaction(let inner): inner.changedKeys
      }
    }
  }
}
