internal import NIOCore
internal import NIOPosix
internal import Synchronization

/// A pool of idle connections per endpoint. An acquired connection carries one request at a time,
/// so that a slow reply does not delay other requests.
final class ConnectionPool: Sendable {
  private struct State {
    var idle: [Endpoint: [Connection]] = [:]
    var isClosed = false
  }
  private let state = Mutex(State())
  private let group: any EventLoopGroup
  private let encryption: TLSConnector

  init(group: any EventLoopGroup, encryption: TLSConnector) {
    self.group = group
    self.encryption = encryption
  }

  /// Returns the most recently used idle connection to `endpoint`, or opens a new one. Idle
  /// connections that have closed are discarded.
  func acquire(_ endpoint: Endpoint, connectTimeout: Duration) async throws(HTTPTransportError)
    -> Connection
  {
    if let idle = takeIdle(endpoint) { return idle }
    do {
      return try await Connection.open(
        endpoint, on: group, timeout: TimeAmount(connectTimeout), encryption: encryption
      ).get()
    } catch let failure as HTTPTransportError {
      throw failure
    } catch {
      throw .notSent(error.shortDescription, cause: error.tlsCause)
    }
  }

  private func takeIdle(_ endpoint: Endpoint) -> Connection? {
    state.withLock { state in
      while let connection = state.idle[endpoint]?.popLast() {
        if connection.isOpen { return connection }
      }
      return nil
    }
  }

  /// Returns a connection to the pool after a complete reply.
  func release(_ connection: Connection) {
    let surplus: Connection? = state.withLock { state in
      let idle = state.idle[connection.endpoint, default: []]
      guard !state.isClosed, connection.isOpen, idle.count < Limits.idlePerEndpoint else {
        return connection
      }
      state.idle[connection.endpoint, default: []].append(connection)
      return nil
    }
    surplus?.close()
  }

  func close() {
    let idle = state.withLock { state in
      state.isClosed = true
      defer { state.idle = [:] }
      return state.idle
    }
    for connections in idle.values { for connection in connections { connection.close() } }
  }
}
