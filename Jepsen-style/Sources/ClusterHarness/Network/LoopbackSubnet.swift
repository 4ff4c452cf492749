internal import Glibc

/// A /24 in 127.0.0.0/8 that no other test process uses while this object exists.
package final class LoopbackSubnet: Sendable {
  private let prefix: String
  private let reservation: Int32

  package init() throws(HarnessError) {
    reservation = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
    var candidate: String
    repeat {
      candidate = "127.\(Int.random(in: 1...254)).\(Int.random(in: 1...254))"
    } while try !Self.reserve(candidate, with: reservation)
    prefix = candidate
  }

  deinit { close(reservation) }

  package func host(_ number: Int) -> String { "\(prefix).\(number)" }

  /// Binds an abstract name (unix(7)). Like the subnet it belongs to a network namespace, and the
  /// kernel releases it when the process dies.
  private static func reserve(_ prefix: String, with socket: Int32) throws(HarnessError) -> Bool {
    var address = sockaddr_un()
    address.sun_family = sa_family_t(AF_UNIX)
    withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: "\0quoin-\(prefix)".utf8) }
    let status = withUnsafeBytes(of: address) {
      bind(socket, $0.baseAddress?.assumingMemoryBound(to: sockaddr.self), socklen_t($0.count))
    }
    guard status == 0 || errno == EADDRINUSE else { throw TextFile.failure("reserve", prefix) }
    return status == 0
  }
}
