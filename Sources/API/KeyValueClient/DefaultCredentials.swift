internal import Synchronization

/// Credentials shared by several clients, each of which uses them unless it has its own.
package final class DefaultCredentials: Sendable {
  private let stored = Mutex<ClientCredentials?>(nil)
  private let source = Mutex<(@Sendable () -> ClientCredentials?)?>(nil)

  package init() {}

  package var current: ClientCredentials? {
    get { stored.withLock { $0 } }
    set { stored.withLock { $0 = newValue } }
  }

  /// Sets the closure that reloads the credentials after a node rejects them. If the closure
  /// returns nil, the current credentials are kept.
  package func setSource(_ reload: @escaping @Sendable () -> ClientCredentials?) {
    source.withLock { $0 = reload }
  }

  func reload() {
    if let newer = source.withLock({ $0?() }) { current = newer }
  }
}
