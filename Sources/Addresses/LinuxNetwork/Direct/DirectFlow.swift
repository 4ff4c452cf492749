import NetworkTypes

/// An element of a direct load balancer's set of flows.
struct DirectFlow: Hashable {
  let client: IPAddress
  let port: UInt16
  let mark: UInt32

  var key: [UInt8] { client.key(port: port) + ByteOrder.host(mark) }
}

extension DirectFlow {
  init?(key: ArraySlice<UInt8>) {
    guard let client = IPAddress(bytes: key.dropLast(8)),
      let port: UInt16 = ByteOrder.network(key, at: key.count - 8),
      let mark: UInt32 = ByteOrder.host(key, at: key.count - 4)
    else { return nil }
    self.init(client: client, port: port, mark: mark)
  }
}
