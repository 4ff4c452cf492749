internal import ClusterBootstrap
internal import KeyValueClient
internal import NetworkTypes

extension Endpoint {
  init(_ address: HostPort) { self.init(host: address.host, port: address.port) }

  var hostPort: HostPort { HostPort(host: host, port: port) }
}

extension LocalCluster {
  var endpoints: [Endpoint] { addresses.map { Endpoint($0) } }
}
