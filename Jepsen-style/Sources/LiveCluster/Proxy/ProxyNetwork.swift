internal import Determinism
package import Faults
internal import Glibc
internal import NIOPosix
package import RaftTypes
internal import Synchronization

/// A test network that routes all peer connections through a loopback proxy and needs no
/// privileges. The proxy identifies the connecting node from its hello frame. With TLS, it looks up
/// the process that owns the socket instead.
package final class ProxyNetwork: FaultInjectingNetwork {
  private let host: String
  private let ports: (client: UInt16, dialed: UInt16, listens: UInt16)
  private let eventLoop: ProxyEventLoop
  private let pool: NIOThreadPool

  package static let supportedImpairments = LinkImpairmentKind.allCases

  /// - Parameter host: An unused address in 127.0.0.0/8.
  package init(
    _ nodes: [NodeID], host: String, basePort: UInt16 = 21000, seed: UInt64,
    isEncrypted: Bool = false
  ) throws(HarnessError) {
    self.host = host
    ports = (basePort, basePort + 100, basePort + 200)
    eventLoop = try ProxyEventLoop(seed: seed, isEncrypted: isEncrypted)
    for node in nodes {
      let number = UInt16(node.number)
      try eventLoop.listen(
        for: node, at: (host, ports.dialed + number), target: (host, ports.listens + number))
    }
    pool = NIOThreadPool(numberOfThreads: 1)
    pool.start()
    let eventLoop = eventLoop
    pool.submit { _ in eventLoop.run() }
  }

  package func set(_ impairment: LinkImpairment, on path: NetworkPath) throws(HarnessError) {
    eventLoop.set(impairment, on: path)
  }

  package func effects(on path: NetworkPath) throws(HarnessError) -> LinkImpairmentCounters {
    eventLoop.effects(on: path)
  }

  package func peerAddress(_ node: NodeID) -> (listens: String, dialed: String) {
    let number = UInt16(node.number)
    return ("\(host):\(ports.listens + number)", "\(host):\(ports.dialed + number)")
  }

  package func clientAddress(_ node: NodeID) -> (host: String, port: UInt16) {
    (host, ports.client + UInt16(node.number))
  }

  package func commandPrefix(_ node: NodeID) -> [String] { [] }

  package func close() {
    eventLoop.stop()
    pool.shutdownGracefully { _ in }
  }
}
