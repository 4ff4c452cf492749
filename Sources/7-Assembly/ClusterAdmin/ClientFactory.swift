package import KeyValueClient

/// Makes a client for one node, with the caller's TLS settings.
package struct ClientFactory: Sendable {
  private let make: @Sendable (Endpoint, Duration) -> KeyValueClient

  package init(_ make: @escaping @Sendable (Endpoint, _ deadline: Duration) -> KeyValueClient) {
    self.make = make
  }

  func callAsFunction(_ endpoint: Endpoint, _ deadline: Duration) -> KeyValueClient {
    make(endpoint, deadline)
  }
}
