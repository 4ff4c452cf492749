package import ClusterBootstrap
package import KeyValueClient
package import NetworkTypes

extension Endpoint {
  package init(_ address: HostPort) { self.init(host: address.host, port: address.port) }

  package var hostPort: HostPort { HostPort(host: host, port: port) }
}

extension LocalCluster {
  /// The cluster's client endpoints: the virtual IP, if any, followed by each node's address.
  package var endpoints: [Endpoint] { addresses.map { Endpoint($0) } }
}
