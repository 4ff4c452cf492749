/// A port and its protocol. It identifies a load balancer among those of one address.
package struct ListenerPort: Hashable, Comparable, Sendable, CustomStringConvertible {
  package let port: UInt16
  package let isUDP: Bool

  package init(_ port: UInt16, isUDP: Bool) { (self.port, self.isUDP) = (port, isUDP) }

  package var description: String { "\(isUDP ? "udp" : "tcp")/\(port)" }

  package static func < (a: Self, b: Self) -> Bool {
    a.port == b.port ? !a.isUDP && b.isUDP : a.port < b.port
  }
}
