internal import BinaryCodec
internal import ClientProtocol
internal import RaftTypes

extension Store {
  /// A command of a level beyond the first: done once under its name, and only while its lock is
  /// held.
  mutating func execute(_ command: Command) -> CommandResult {
    guard let key = command.key else { return guarded(command) }
    switch contents.operations.judge(
      key, revision: contents.revision, for: command.caller?.name, at: level)
    {
    case .answered(let result): return result
    case .new:
      let result = guarded(command)
      // What was refused for lack of room alone may succeed when it is sent again.
      if case .refused(let refusal) = result.outcome, refusal.isTemporary { return result }
      // It settled its own idempotency key, which is recorded by that.
      if case .settle(key.name, _) = command.operation,
        contents.level >= OperationTable.uniqueNames,
        contents.operations.contains(key.name, for: command.caller?.name, at: level)
      {
        return result
      }
      contents.operations.remember(result, for: key, of: command.caller?.name)
      return result
    }
  }

  private mutating func guarded(_ command: Command) -> CommandResult {
    if let lock = command.lock, !contents.isHeld(lock) { return result(.refused(.lockLost)) }
    return execute(command.operation, for: command.caller?.name)
  }

  mutating func settle(_ name: Bytes, sentAgo: UInt64, for user: String?) -> CommandResult {
    guard !contents.operations.isOwned(name, butNotBy: user, at: level) else {
      return result(.refused(.forbidden(.ownership)))
    }
    if contents.operations.fate(of: name, sentAgo: sentAgo, for: user, at: level) == .unknown,
      let refusal = contents.operations.lackOfRoom(for: name, of: user, at: level)
    {
      return result(.refused(refusal))
    }
    return result(.settled(contents.operations.settle(name, sentAgo: sentAgo, by: user, at: level)))
  }

  mutating func execute(_ addition: Addition, at revision: Revision) -> CommandResult {
    let present = addition.key.withUnsafeBytes { contents.live.find(Position($0)) }
    var number: Int64 = 0
    if let present {
      let text = String(decoding: present.value, as: UTF8.self)
      guard let value = Int64(text) else { return result(.refused(.notANumber)) }
      number = value
    }
    let (sum, isTooLarge) = number.addingReportingOverflow(addition.amount)
    guard !isTooLarge else { return result(.refused(.numberTooLarge)) }
    let lease = present.flatMap { $0.info.hasLease ? LeaseID($0.lease) : nil }
    _ = write(Put(key: addition.key, value: Array("\(sum)".utf8)[...], lease: lease), at: revision)
    contents.revision = revision
    return result(.added(sum))
  }
}

extension StoreView {
  /// The key of the holder that the guard names.
  func place(of lock: LockGuard) -> Record? {
    var found: Record?
    forEachLive(in: lock.places) { record in
      guard lock.isPlace(record.key), record.createRevision == lock.token.number else {
        return true
      }
      found = record
      return false
    }
    return found
  }

  /// Whether the one that the guard names is among the first of those who want the lock: as many
  /// may have it at a time as the first one's value says.
  func isHeld(_ lock: LockGuard) -> Bool {
    var places: [Record] = []
    forEachLive(in: lock.places) { record in
      if lock.isPlace(record.key) { places.append(record) }
      return true
    }
    guard let first = places.min(by: { $0.createRevision < $1.createRevision }) else {
      return false
    }
    let token = lock.token.number
    return places.contains { $0.createRevision == token }
      && places.count { $0.createRevision < token } < LockGuard.slots(Array(first.value)[...])
  }
}
