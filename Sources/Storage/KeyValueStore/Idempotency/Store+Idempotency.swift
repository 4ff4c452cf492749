internal import BinaryCodec
package import ClientProtocol
internal import RaftTypes

extension Store {
  /// Executes a command at most once per idempotency key. A command that is conditional on a
  /// distributed lock is executed only if that lock is held.
  mutating func execute(_ command: Command) -> CommandResult {
    guard let key = command.key else { return executeCheckingLock(command) }
    switch contents.idempotency.deduplicate(
      key, revision: contents.revision, for: command.caller?.name, at: level)
    {
    case .respond(let result): return result
    case .new:
      let result = executeCheckingLock(command)
      // Do not cache temporary rejections, such as a full table or quota: a retry may succeed.
      if case .refused(let rejection) = result.outcome, rejection.isTemporary { return result }
      if case .refused(.quotaExceeded) = result.outcome { return result }
      // A `settle` command resolves the outcome of a write and stores that write's idempotency key.
      // If the command itself was sent with the same key, do not cache its result, because that
      // would store the key twice.
      if case .settle(key.name, _) = command.operation,
        contents.level >= IdempotencyTable.uniqueKeysLevel,
        contents.idempotency.contains(key.name, for: command.caller?.name, at: level)
      {
        return result
      }
      contents.idempotency.cache(result, for: key, of: command.caller?.name)
      return result
    }
  }

  /// What is known of an earlier attempt of a write.
  package enum EarlierAttempt: Sendable {
    case notApplied
    case applied(CommandResult)
    /// The result is no longer stored, or the caller may no longer see it.
    case unknown
  }

  /// Looks up the sequence number and idempotency key of `command`, without a log entry.
  package func earlierAttempt(of command: Command) -> EarlierAttempt {
    let user = command.caller?.name
    var sessions = contents.sessions
    var found: CommandResult?
    if let stamp = command.stamp,
      case .respond(let result) = sessions.deduplicate(
        stamp, at: appliedTime, revision: revision, for: user)
    {
      found = result
    } else if let key = command.key,
      case .respond(let result) = contents.idempotency.deduplicate(
        key, revision: revision, for: user, at: level)
    {
      found = result
    }
    guard let found else { return .notApplied }
    guard case .refused(let rejection) = found.outcome else {
      let isDenied = contents.auth.isEnabled && contents.rejection(of: command) != nil
      return isDenied ? .unknown : .applied(found)
    }
    if case .staleSequence = rejection { return .unknown }
    if case .responseForgotten = rejection { return .unknown }
    return rejection == .sessionExpired ? .unknown : .notApplied
  }

  private mutating func executeCheckingLock(_ command: Command) -> CommandResult {
    if let lock = command.lock, !contents.isHeld(lock) { return result(.refused(.lockLost)) }
    let before = contents.revision
    let result = execute(command.operation, for: command.caller?.name)
    if contents.revision != before, level >= .revisionAuthors { recordAuthor(of: command) }
    return result
  }

  mutating func resolve(_ name: Bytes, sentAgo: UInt64, for user: String?) -> CommandResult {
    guard !contents.idempotency.isOwned(name, butNotBy: user, at: level) else {
      return result(.refused(.forbidden(.ownership)))
    }
    if contents.idempotency.status(of: name, sentAgo: sentAgo, for: user, at: level) == .unknown,
      let rejection = contents.idempotency.quotaRejection(for: name, of: user, at: level)
    {
      return result(.refused(rejection))
    }
    return result(
      .settled(contents.idempotency.resolve(name, sentAgo: sentAgo, by: user, at: level)))
  }

  mutating func execute(_ increment: Increment, at revision: Revision, for user: String?)
    -> CommandResult
  {
    let existing = increment.key.withUnsafeBytes { contents.live.find(KeyPosition($0)) }
    var number: Int64 = 0
    if let existing {
      let text = String(decoding: existing.value, as: UTF8.self)
      guard let value = Int64(text) else { return result(.refused(.notANumber)) }
      number = value
    }
    let (sum, overflow) = number.addingReportingOverflow(increment.amount)
    guard !overflow else { return result(.refused(.numberTooLarge)) }
    let lease = existing.flatMap { $0.info.hasLease ? LeaseID($0.lease) : nil }
    let value = Array("\(sum)".utf8)[...]
    if let rejection = contents.quotaRejection(increment.key, valueBytes: value.count, for: user) {
      return result(.refused(rejection))
    }
    _ = write(Put(key: increment.key, value: value, lease: lease), at: revision)
    contents.revision = revision
    return result(.added(sum))
  }
}
