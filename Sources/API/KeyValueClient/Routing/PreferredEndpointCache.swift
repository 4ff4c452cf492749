internal import Synchronization

/// Caches the endpoint that responded last. All operations of a client share the cache.
///
/// A client may fall back to a follower during an election. The entry expires so that the client
/// later returns to the virtual IP at the start of its endpoint list.
final class PreferredEndpointCache: Sendable {
  private struct Entry {
    var endpoint: Endpoint
    var until: ContinuousClock.Instant
  }
  private let entry = Mutex<Entry?>(nil)
  private let timeToLive: Duration

  init(timeToLive: Duration = .seconds(5)) { self.timeToLive = timeToLive }

  func current(at now: ContinuousClock.Instant) -> Endpoint? {
    entry.withLock { entry in
      guard let held = entry, now < held.until else { return nil }
      return held.endpoint
    }
  }

  /// Caches `endpoint`, but does not extend an unexpired entry for it. If entries were extended, a
  /// busy client would never return to its first configured endpoint.
  func recordSuccess(_ endpoint: Endpoint, at now: ContinuousClock.Instant) {
    entry.withLock { entry in
      if let held = entry, held.endpoint == endpoint, now < held.until { return }
      entry = Entry(endpoint: endpoint, until: now + timeToLive)
    }
  }

  func recordFailure(_ endpoint: Endpoint) {
    entry.withLock { entry in
      if entry?.endpoint == endpoint { entry = nil }
    }
  }
}
