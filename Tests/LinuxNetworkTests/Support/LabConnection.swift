import Glibc
import NetworkTypes

/// Both ends of a TCP connection to port 80.
struct LabConnection {
  let client: TCPSocket
  let server: TCPSocket

  /// - Parameter listeners: the sockets at which the connection may arrive.
  init(from host: LabHost, to address: IPAddress, _ listeners: TCPSocket...) throws {
    let client = try NamespaceLab.require(host.connect(to: address, port: 80, within: 3000))
    try self.init(client, listeners)
  }

  init(_ client: TCPSocket, _ listeners: [TCPSocket]) throws {
    self.client = client
    var accepted: TCPSocket?
    _ = NamespaceLab.wait(upTo: 1000) {
      accepted = listeners.compactMap { $0.accept(within: 0) }.first
      return accepted != nil
    }
    server = try NamespaceLab.require(accepted)
  }

  /// Whether a byte reaches the server, and whether one reaches the client.
  func deliveries() -> [Bool] {
    [(client, server), (server, client)].map { sender, receiver in
      var byte: UInt8 = 0
      return sender.send("x") && receiver.isReady(for: POLLIN, within: 150)
        && recv(receiver.descriptor, &byte, 1, 0) == 1
    }
  }
}
