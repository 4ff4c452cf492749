internal import ClientProtocol
package import NIOCore
internal import NIOPosix
internal import Synchronization

/// A client of the cluster: finds the leader, bounds every attempt, and never sends a write twice
/// unless it is safe.
///
///     let client = KeyValueClient()
///     try await client.put("greeting", "hello")
///     if let found = try await client.get("greeting") { print(found.valueText) }
///     for try await item in client.range(RangeQuery(range: .prefix("user/"))) {
///       print(item.keyText, item.valueText)
///     }
///
/// Keys and values are bytes; text is stored as its UTF-8 (`Storable`).
///
/// Every operation throws `ClientError`, whose `outcome` is a promise: `notApplied` was refused and
/// is never found applied later; `unknown` may have happened, and the caller decides (pitfall 60).
/// What is sent again on its own: reads; writes answered `notApplied`; writes that the cluster
/// knows by a name and does once however often they come, which needs a cluster of level 2 and some
/// 20 of them a second at most; writes whose caller said `ifUnknown: .sendAgain`.
///
/// Safe to use from many tasks; each request in flight has a connection of its own.
public final class KeyValueClient: Sendable {
  public let configuration: ClientConfiguration

  let pool: ConnectionPool
  let encryption: Encryption
  let group: any EventLoopGroup
  let preference = Preference()
  let names = OperationNames()
  let tokens = TokenCache()
  private let inFlight = Mutex(0)

  /// Connects to nothing yet.
  public convenience init(_ configuration: ClientConfiguration = ClientConfiguration()) {
    self.init(configuration, group: MultiThreadedEventLoopGroup.singleton)
  }

  package init(_ configuration: ClientConfiguration, group: any EventLoopGroup) {
    self.configuration = configuration
    self.group = group
    encryption =
      configuration.encryptionSource.map { Encryption(following: $0) }
      ?? Encryption(configuration.encryption)
    pool = ConnectionPool(group: group, encryption: encryption)
  }

  deinit { pool.close() }

  /// Closes the idle connections; those in use close when their reply has come.
  public func close() { pool.close() }

  /// Counts an operation in, within `Limits.inFlight`.
  func enter() throws(ClientError) {
    let admitted = inFlight.withLock { count in
      guard count < Limits.inFlight else { return false }
      count += 1
      return true
    }
    guard admitted else {
      throw ClientError(
        .overloaded,
        "\(Limits.inFlight) requests are in flight on this client; wait for some to complete",
        outcome: .notApplied, retryable: true)
    }
  }

  func leave() { inFlight.withLock { $0 -= 1 } }
}

/// What to do with a write whose reply was lost, so that nobody knows whether it was applied.
public enum UnknownOutcome: Hashable, Sendable {
  /// Throw `ClientError` with outcome `unknown`.
  case fail
  /// Send it again. The caller knows that doing it twice is the same as doing it once, also when
  /// another writer comes in between, and when the first copy is applied last: a frozen node may
  /// send it long after the repetition was answered.
  case sendAgain
}
