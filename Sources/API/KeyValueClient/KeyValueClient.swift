internal import ClientProtocol
package import NIOCore
internal import NIOPosix
internal import Synchronization

/// A cluster client. It finds the leader, applies a timeout to every attempt, and retries a write
/// only when that is safe.
///
///     let client = KeyValueClient()
///     try await client.put("greeting", "hello")
///     if let found = try await client.get("greeting") { print(found.valueText) }
///     for try await item in client.range(RangeQuery(range: .prefix("user/"))) {
///       print(item.keyText, item.valueText)
///     }
///
/// Keys and values are bytes; text is stored as UTF-8 (`Storable`).
///
/// Every operation throws `ClientError`, whose `outcome` is a guarantee: a `notApplied` request
/// will never take effect; an `unknown` one may have, and the caller decides whether to retry
/// (pitfall 60). The client automatically retries reads, writes that failed as `notApplied`, writes
/// with `ifUnknown: .sendAgain`, and writes that carry an idempotency key. Idempotency keys are
/// limited to about 20 per second.
///
/// Safe to use from many tasks; each request in flight has its own connection.
public final class KeyValueClient: Sendable {
  public let configuration: ClientConfiguration

  let pool: ConnectionPool
  let encryption: TLSConnector
  let group: any EventLoopGroup
  let preferredEndpoint = PreferredEndpointCache()
  let idempotencyKeys = IdempotencyKeyGenerator()
  let tokens = TokenCache()
  private let inFlight = Mutex(0)

  /// Creates a client. Connections are opened on first use.
  public convenience init(_ configuration: ClientConfiguration = ClientConfiguration()) {
    self.init(configuration, group: MultiThreadedEventLoopGroup.singleton)
  }

  package init(_ configuration: ClientConfiguration, group: any EventLoopGroup) {
    self.configuration = configuration
    self.group = group
    encryption =
      configuration.encryptionSource.map { TLSConnector(following: $0) }
      ?? TLSConnector(configuration.encryption)
    pool = ConnectionPool(group: group, encryption: encryption)
  }

  deinit { pool.close() }

  /// Closes idle connections now. A connection in use is closed after its reply arrives.
  public func close() { pool.close() }

  /// Counts a request as in flight. Throws `overloaded` if `Limits.inFlight` has been reached.
  func beginRequest() throws(ClientError) {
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

  func endRequest() { inFlight.withLock { $0 -= 1 } }
}

/// The retry policy for a write whose reply was lost, and which therefore may or may not have been
/// applied.
public enum UnknownOutcomePolicy: Hashable, Sendable {
  /// Throw `ClientError` with outcome `unknown`.
  case fail
  /// Resend the write. The caller guarantees that applying the write twice is equivalent to
  /// applying it once, even if another write comes in between. This must also hold if the original
  /// request is applied after the retry, because a stalled node may forward the original much
  /// later.
  case sendAgain
}
