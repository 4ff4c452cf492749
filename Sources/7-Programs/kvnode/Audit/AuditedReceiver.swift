import BinaryCodec
import ClientProtocol

/// Between a call and whoever waits for its answer: notes what became of it.
final class AuditedReceiver: ReplyReceiver {
  private let call: ClientCall
  private let receiver: any ReplyReceiver
  private let audit: AuditLog

  init(_ call: ClientCall, _ receiver: any ReplyReceiver, _ audit: AuditLog) {
    self.call = call
    self.receiver = receiver
    self.audit = audit
  }

  func deliver(_ reply: ClientReply, tag: UInt64) {
    audit.note(call, reply.body)
    receiver.deliver(reply, tag: tag)
  }
}

/// The same for what is followed, of which only a refusal is worth a line.
final class AuditedSubscriber: Subscriber {
  private let call: ClientCall
  private let subscriber: any Subscriber
  private let audit: AuditLog

  init(_ call: ClientCall, _ subscriber: any Subscriber, _ audit: AuditLog) {
    self.call = call
    self.subscriber = subscriber
    self.audit = audit
  }

  func hear(_ news: News) {
    if case .end(let error?) = news { audit.note(call, .failed(error)) }
    subscriber.hear(news)
  }
}

extension AuditLog {
  fileprivate func note(_ call: ClientCall, _ answer: ClientReply.Body) {
    var error: ClientError?
    if case .failed(let failure) = answer { error = failure }
    if case .written(let result) = answer, case .refused(let refusal) = result.outcome {
      error = ClientError(refusal)
    }
    let isRefusal = [.unauthenticated, .permissionDenied].contains(error?.code)
    let deed = call.request.deed
    guard isRefusal || (deed.isChange && error == nil) else { return }
    note(call.caller?.name, deed.words, error, keys: deed.keys)
  }
}

/// What was asked for, in words, without values and passwords.
private struct Deed {
  var words: String
  var keys: [Bytes] = []
  var isChange = true

  static func read(_ range: KeyRange) -> Deed {
    Deed(words: "read", keys: range.ends, isChange: false)
  }
}

extension KeyRange {
  /// The key; or the first of them, and the first behind them.
  fileprivate var ends: [Bytes] {
    if case .before(let end) = end { [start, end] } else { [start] }
  }
}

extension ClientRequest {
  fileprivate var deed: Deed {
    switch self {
    case .write(let bytes):
      (try? Command(decoding: bytes))?.operation.deed ?? Deed(words: "a command")
    case .read(let query, _), .awaitChange(let query, _): .read(query.range)
    case .watch(let query): Deed(words: "watch", keys: query.range.ends, isChange: false)
    case .examine(.keys(let keys), _): Deed(words: "read", keys: keys, isChange: false)
    case .examine: Deed(words: "look", isChange: false)
    case .transferLeadership: Deed(words: "move the leadership")
    case .takeSnapshot: Deed(words: "take a snapshot")
    case .clusterStatus, .membership, .services: Deed(words: "status", isChange: false)
    case .changeMembership: Deed(words: "change the members")
    case .raiseLevel: Deed(words: "upgrade")
    }
  }
}

extension Command.Operation {
  fileprivate var deed: Deed {
    switch self {
    case .put(let put), .putFor(let put, _): Deed(words: "put", keys: [put.key])
    case .delete(let delete): Deed(words: "delete", keys: delete.range.ends)
    case .add(let addition): Deed(words: "add", keys: [addition.key])
    case .transaction(let transaction): Deed(words: "transaction", keys: transaction.written)
    case .raiseRevision: Deed(words: "raise the revision")
    case .compact: Deed(words: "compact")
    case .lease(.revoke): Deed(words: "end a lease")
    // They come all the time, and change no key.
    case .lease, .session, .settle: Deed(words: "lease", isChange: false)
    case .release(let lock): Deed(words: "release", keys: [lock.name])
    case .service: Deed(words: "change addresses")
    case .rights(let changes): Deed(words: changes.map(\.words).joined(separator: ", "))
    }
  }
}

extension Transaction {
  /// The keys of both branches.
  fileprivate var written: [Bytes] {
    (success + failure).flatMap { step -> [Bytes] in
      switch step {
      case .put(let put): [put.key]
      case .delete(let delete): delete.range.ends
      case .range: []
      case .transaction(let inner): inner.written
      }
    }
  }
}

extension RightsChange {
  fileprivate var words: String {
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
