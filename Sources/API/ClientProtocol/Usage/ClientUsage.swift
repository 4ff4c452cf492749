/// What one user does on one node.
public struct ClientUsage: Hashable, Sendable {
  public enum ID: Hashable, Sendable, CustomStringConvertible {
    case user(String)
    /// The IP address of clients that have not authenticated.
    case address(String)

    public var description: String {
      switch self {
      case .user(let name): "user \(name)"
      case .address(let address): "address \(address)"
      }
    }
  }

  public let id: ID
  /// The number of requests since the node started, or since it dropped this client as idle.
  public var requests: UInt64 = 0
  /// Requests that a limit, a quota or a failed authentication has rejected.
  public var rejections: UInt64 = 0
  /// In the last 30 to 60 seconds.
  public var recentRequests: UInt64 = 0
  public var recentRejections: UInt64 = 0
  public var requestsInFlight: UInt64 = 0
  public var watches: UInt64 = 0
  /// Open HTTP/2 streams.
  public var streams: UInt64 = 0
  public var connections: UInt64 = 0
  /// Requests and responses in the node's memory.
  public var bufferedBytes: UInt64 = 0

  public init(_ id: ID) { self.id = id }

  /// The figures, by their names in JSON.
  package static var fields: [(name: StaticString, path: WritableKeyPath<Self, UInt64>)] {
    [
      ("requests", \.requests), ("rejections", \.rejections),
      ("recent_requests", \.recentRequests), ("recent_rejections", \.recentRejections),
      ("requests_in_flight", \.requestsInFlight), ("watches", \.watches), ("streams", \.streams),
      ("connections", \.connections), ("buffered_bytes", \.bufferedBytes),
    ]
  }

  /// Orders clients by load, heaviest first. Recent rejections count most, because the limits
  /// reject the heaviest users. Otherwise a request weighs as much as a kilobyte of memory.
  package static func isLarger(_ a: Self, _ b: Self) -> Bool {
    func load(_ usage: Self) -> UInt64 {
      usage.recentRequests + usage.watches + usage.streams + 16 * usage.connections
        + usage.bufferedBytes / 1024
    }
    return (a.recentRejections, load(a)) > (b.recentRejections, load(b))
  }
}
