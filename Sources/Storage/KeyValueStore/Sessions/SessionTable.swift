internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import RaftTypes

/// Client sessions, which give sequence-numbered writes exactly-once semantics (Raft dissertation
/// §6.3).
///
/// The table depends only on the log. A command opens a session with a never reused ID
/// (`StoreView.uniqueID`). Sessions expire by log time, never by a local clock. An unknown session
/// gets `sessionExpired` and is never recreated, because its writes may already have been applied.
///
/// Only the last response is cached, because a session has one request in flight at a time.
struct SessionTable: ReplicatedMetadataTable {
  static let name = SnapshotTableTag.sessions
  static let version: UInt8 = 1

  private(set) var sessions = ChunkedMap<UInt64, ClientSessionState>()
  /// Sum of the sessions' hashes.
  private(set) var stateHash: UInt64 = 0

  /// How to handle a command that carries a session sequence number.
  enum DeduplicationResult {
    /// The command is new: execute it and cache its result.
    case new
    /// The command is a duplicate or is rejected: return this result without executing it.
    case respond(CommandResult)
  }

  /// Checks a sequence number against its session, and refreshes the session unless it has expired.
  mutating func deduplicate(
    _ stamp: SessionSequence, at time: LogTime, revision: Revision, for user: String?
  ) -> DeduplicationResult {
    func reject(_ rejection: StoreRejection) -> DeduplicationResult {
      .respond(CommandResult(revision: revision, outcome: .refused(rejection)))
    }
    if isOwned(stamp.session, butNotBy: user) { return reject(.forbidden(.ownership)) }
    guard var session = touch(stamp.session, at: time) else { return reject(.sessionExpired) }
    guard stamp.sequence <= session.lastSequence else { return .new }
    guard stamp.sequence == session.lastSequence, let response = session.response else {
      return reject(.staleSequence(last: session.lastSequence))
    }
    session.lastUse = time
    switch response {
    case .encoded(let bytes):
      guard let result = try? CommandResult(decoding: bytes[...]) else {
        return reject(.responseForgotten(revision))
      }
      return .respond(result)
    case .tooLarge(let doneAt): return reject(.responseForgotten(doneAt))
    }
  }

  /// Whether another user opened the session.
  private func isOwned(_ session: UInt64, butNotBy user: String?) -> Bool {
    guard let user, let owner = sessions[session]?.owner else { return false }
    return owner != user
  }

  /// Caches a command's result for retries.
  mutating func cache(_ result: CommandResult, for stamp: SessionSequence) {
    guard var session = sessions[stamp.session] else { return }
    let bytes = result.encoded()
    session.lastSequence = stamp.sequence
    session.response =
      bytes.count <= Limits.responseBytes ? .encoded(bytes) : .tooLarge(result.revision)
    replace(session)
  }

  /// Applies a session command. A newly opened session gets the ID `uniqueID`.
  mutating func apply(
    _ operation: SessionOperation, uniqueID: UInt64, time: LogTime, for user: String?
  ) -> CommandResult.Outcome {
    switch operation {
    case .open(let timeToLive):
      guard sessions.count < Limits.sessions else {
        return .refused(.tooManySessions(limit: UInt64(Limits.sessions)))
      }
      let lifetime = min(
        max(timeToLive, Limits.sessionLifetime.lowerBound), Limits.sessionLifetime.upperBound)
      replace(ClientSessionState(id: uniqueID, timeToLive: lifetime, lastUse: time, owner: user))
      return .session(uniqueID)
    case .renew(let id), .close(let id):
      if isOwned(id, butNotBy: user) { return .refused(.forbidden(.ownership)) }
      guard case .renew = operation else { return close(id, at: time) }
      return touch(id, at: time) == nil ? .refused(.sessionExpired) : .session(id)
    }
  }

  private mutating func close(_ id: UInt64, at time: LogTime) -> CommandResult.Outcome {
    guard touch(id, at: time) != nil else { return .refused(.sessionExpired) }
    remove(id)
    return .session(id)
  }

  /// Removes expired sessions, at most once per second as measured by log entry timestamps. An
  /// expired session cannot be used between these sweeps, because `deduplicate` and `apply` check
  /// its exact expiry time.
  mutating func expire(from last: LogTime, to time: LogTime) {
    guard time.milliseconds / 1000 != last.milliseconds / 1000, !sessions.isEmpty else { return }
    var expired: [UInt64] = []
    sessions.visitAll { id, session in if session.isExpired(at: time) { expired.append(id) } }
    for id in expired { remove(id) }
  }

  /// Whether a session has this ID or a greater one.
  func hasSession(from id: UInt64) -> Bool {
    var found = false
    sessions.visit(from: id) { _, _ in
      found = true
      return false
    }
    return found
  }

  var itemCount: Int { sessions.count }

  func forEachItem(_ body: ((inout ByteWriter) -> Void) -> Void) {
    sessions.visitAll { _, session in body { SnapshotFormat.write(session, to: &$0) } }
  }

  /// Restores a session from a snapshot. Sessions must be restored in ascending order of ID.
  mutating func restore(_ session: ClientSessionState) { replace(session) }

  // Refreshes and returns the session. An expired session is removed and yields nil.
  private mutating func touch(_ id: UInt64, at time: LogTime) -> ClientSessionState? {
    guard var session = sessions[id] else { return nil }
    guard !session.isExpired(at: time) else {
      remove(id)
      return nil
    }
    session.lastUse = time
    replace(session)
    return session
  }

  private mutating func replace(_ session: ClientSessionState) {
    if let old = sessions[session.id] { stateHash &-= old.stateHash }
    stateHash &+= session.stateHash
    sessions[session.id] = session
  }

  private mutating func remove(_ id: UInt64) {
    if let old = sessions.remove(id) { stateHash &-= old.stateHash }
  }
}
