import Synchronization

@testable import EtcdAPI

// `#expect` cannot capture an atomic.
extension EtcdServer {
  var unsentBytes: Int { group.unsentBytes.load(ordering: .relaxed) }
  var partialRequestBytes: Int { group.partialRequestBytes.load(ordering: .relaxed) }
}
