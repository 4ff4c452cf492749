internal import ClientProtocol
internal import RaftTypes

/// A client's last write sequence number and response, used to deduplicate retries.
struct ClientSessionState: Sendable, Equatable {
  enum CachedResponse: Sendable, Equatable {
    /// The encoded result.
    case encoded([UInt8])
    /// The result was too large to cache. The command was applied at this revision.
    case tooLarge(Revision)
  }

  /// A unique ID derived from the log entry that opened the session.
  let id: UInt64
  /// How long the session lasts after its last use, in milliseconds, measured by log entry
  /// timestamps.
  let timeToLive: UInt64
  var lastUse: LogTime
  /// The sequence number of the last write, or 0 before the first.
  var lastSequence: UInt64 = 0
  /// The response to `lastSequence`, or nil before the first write.
  var response: CachedResponse?
  /// The user who opened the session, if authentication was enabled.
  var owner: String?

  init(id: UInt64, timeToLive: UInt64, lastUse: LogTime, owner: String? = nil) {
    self.owner = owner
    self.id = id
    self.timeToLive = timeToLive
    self.lastUse = lastUse
  }

  func isExpired(at time: LogTime) -> Bool {
    time.milliseconds > lastUse.milliseconds
      && time.milliseconds - lastUse.milliseconds > timeToLive
  }

  var stateHash: UInt64 {
    var hash = StateHash(seed: 2)
    hash.combine(id)
    hash.combine(timeToLive)
    hash.combine(lastUse.milliseconds)
    hash.combine(lastSequence)
    switch response {
    case nil: hash.combine(0)
    case .tooLarge(let revision): hash.combine(revision.number)
    case .encoded(let bytes): bytes.withUnsafeBytes { hash.combine($0) }
    }
    if let owner { Array(owner.utf8).withUnsafeBytes { hash.combine($0) } }
    return hash.value
  }
}
