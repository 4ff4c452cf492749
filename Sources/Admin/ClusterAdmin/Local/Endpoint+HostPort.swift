package import ClusterBootstrap
package import KeyValueClient
package import NetworkTypes

extension Endpoint {
  package init(_ address: HostPort) { self.init(host: address.host, port: address.port) }

  package var hostPort: HostPort { HostPort(host: host, port: port) }
}

extension LocalCluster {
  /// The virtual IP, if there is one, and then the nodes.
  package var endpoints: [Endpoint] { addresses.map { Endpoint($0) } }
}
