import ClientConnections
import Synchronization

@testable import EtcdAPI

// `#expect` cannot capture an atomic.
extension EtcdServer {
  var unsentBytes: Int { group.unsentBytes.used }
  var partialRequestBytes: Int { group.partialRequestBytes.used }
}
