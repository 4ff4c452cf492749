internal import Synchronization

/// Caches the endpoint that responded last, for all operations of a client.
///
/// The entry expires, so that a client that fell back to a follower during an election returns to
/// the virtual IP at the start of its list.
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

  /// Caches `endpoint`. An unexpired entry is not extended, because its expiry is what returns the
  /// client to the first endpoint.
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
