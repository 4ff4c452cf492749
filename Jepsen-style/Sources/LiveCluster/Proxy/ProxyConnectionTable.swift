internal import Determinism
internal import Faults
internal import Glibc
internal import RaftTypes

/// The proxy's listeners, connections and per-path impairments.
struct ProxyConnectionTable {
  struct Listener {
    let socket: Int32
    let node: NodeID
    let target: (host: String, port: UInt16)
  }

  var listeners: [Listener] = []
  var impairments: [NetworkPath: LinkImpairment] = [:]
  private var links: [ProxiedConnection] = []
  /// The counts of impaired frames from connections that have since closed, by network path.
  private var closedCounters: [NetworkPath: LinkImpairmentCounters] = [:]
  private var random: SeededRandom
  private let isEncrypted: Bool

  init(seed: UInt64, isEncrypted: Bool) {
    (random, self.isEncrypted) = (SeededRandom(seed: seed), isEncrypted)
  }

  func effects(on path: NetworkPath) -> LinkImpairmentCounters {
    links.reduce(closedCounters[path] ?? LinkImpairmentCounters()) { $0 + $1.effects(on: path) }
  }

  func pollDescriptors() -> [pollfd] {
    let connections = listeners.map { pollfd(fd: $0.socket, events: Int16(POLLIN), revents: 0) }
    return links.reduce(into: connections) { $0 += $1.pollDescriptors() }
  }

  /// The earliest time at which any connection has delayed data to forward.
  var deadline: UInt64? { links.compactMap { $0.deadline(impairments) }.min() }

  /// Handles the sockets in `ready` and forwards the data that is due.
  mutating func serve(_ ready: Set<Int32>, at now: UInt64) {
    for listener in listeners where ready.contains(listener.socket) { accept(listener) }
    for index in links.indices { links[index].serve(ready, impairments, at: now) }
    for link in links where link.shouldClose {
      for path in [link.forwardPath, link.backwardPath].compactMap({ $0 }) {
        closedCounters[path] =
          (closedCounters[path] ?? LinkImpairmentCounters()) + link.effects(on: path)
      }
      link.closeSockets()
    }
    links.removeAll { $0.shouldClose }
  }

  mutating func closeAll() {
    for listener in listeners { close(listener.socket) }
    for link in links { link.closeSockets() }
    listeners = []
    links = []
  }

  private mutating func accept(_ listener: Listener) {
    while let inbound = LoopbackSocket.accepted(listener.socket) {
      do throws(HarnessError) {
        let dialer = isEncrypted ? ConnectionOwnerLookup.node(inbound) : nil
        if isEncrypted, dialer == nil { throw HarnessError("the node that dialed is gone") }
        let outbound = try LoopbackSocket.connecting(listener.target.host, listener.target.port)
        links.append(
          ProxiedConnection(
            inbound: inbound, outbound: outbound, from: dialer, to: listener.node, &random))
      } catch {
        close(inbound)
      }
    }
  }
}
