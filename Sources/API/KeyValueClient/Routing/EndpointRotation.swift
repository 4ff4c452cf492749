/// Chooses the endpoint for each attempt of one operation. Does no I/O and reads no clock.
///
/// The rotation starts at the preferred endpoint and follows a leader hint immediately. Without a
/// hint it goes through the configured list in order. Consecutive hints are limited, so that two
/// nodes that each report the other as leader cannot trap an operation.
struct EndpointRotation: Sendable {
  /// The maximum number of consecutive leader hints followed before returning to the list.
  static let hintLimit = 2

  private let endpoints: [Endpoint]
  private var cursor: Int
  private var hintsFollowed = 0
  private(set) var current: Endpoint
  /// Whether `current` came from a leader hint, in which case it is tried without backoff.
  private(set) var isHinted = false

  /// - Precondition: `endpoints` is not empty.
  init(_ endpoints: [Endpoint], preferred: Endpoint? = nil) {
    precondition(!endpoints.isEmpty, "EndpointRotation: no endpoints")
    self.endpoints = endpoints
    current = preferred ?? endpoints[0]
    // The preferred endpoint may come from an earlier leader hint and not be in the list. A cursor
    // of -1 then makes the rotation continue with the list's first entry.
    cursor = endpoints.firstIndex(of: current) ?? -1
  }

  /// Returns whether a leader hint may be followed. A hint with a loopback address is followed only
  /// if that address is a configured endpoint. The client may be reaching the node through port
  /// forwarding, and a different cluster may be listening on the client's own `127.0.0.1`.
  private func isUsable(_ hint: Endpoint) -> Bool {
    !hint.isLocal || endpoints.contains(hint)
  }

  /// Selects the next endpoint after `current` failed: the hinted leader if usable, otherwise the
  /// next one in the list.
  mutating func advance(hint: Endpoint?) {
    if let hint, hint != current, hintsFollowed < Self.hintLimit, isUsable(hint) {
      hintsFollowed += 1
      isHinted = true
      current = hint
      return
    }
    hintsFollowed = 0
    isHinted = false
    let failed = current
    // Skip the next list entry if it is the hinted endpoint that just failed.
    for _ in 0..<2 {
      cursor = (cursor + 1) % endpoints.count
      current = endpoints[cursor]
      if current != failed || endpoints.count == 1 { return }
    }
  }
}
