import Glibc
package import NetworkTypes

/// Deletes load balancers' connection tracking entries. A scan of the kernel's table continues
/// across calls, so that each call is short and even a large table is finished.
package final class TrackedFlowRemover {
  private let requests: NFTablesSocket
  private let listing = NFTablesSocket()
  /// The addresses of which the current scan has missed no flow. Nil between scans.
  private var covered: Set<IPAddress>?

  package init(_ socket: NFTablesSocket) { requests = socket }

  /// Records that the addresses may get new flows, which the current scan could miss.
  package func expectFlows(of addresses: some Sequence<IPAddress>) { covered?.subtract(addresses) }

  /// Returns false if some flows may remain.
  package func deleteFlows(of addresses: Set<IPAddress>) throws(NetworkError) -> Bool {
    guard !addresses.isEmpty else { return true }
    let operation = "list tracked connections"
    let socket = try listing.opened()
    if covered == nil { _ = try socket.send([BalancedFlow.listRequest], operation) }
    let complete = addresses.intersection(covered ?? addresses)
    // After an error or the end of the list, the next call starts again.
    covered = nil
    for _ in 0..<Limits.flowDatagramsPerCall {
      guard let replies = try socket.receive(operation) else {
        throw .invalidResponse(operation: operation)
      }
      for reply in replies {
        if let code = reply.code {
          if code == EINVAL { throw .unsupported("\(operation) without nf_conntrack_netlink") }
          guard code == 0 else { throw .system(operation, code) }
          return complete == addresses
        }
        if let flow = BalancedFlow(reply), addresses.contains(flow.address) { try delete(flow) }
      }
    }
    covered = complete
    return false
  }

  private func delete(_ flow: BalancedFlow) throws(NetworkError) {
    do {
      try requests.opened().request([flow.deleteRequest], "delete a tracked connection")
    } catch .refused(_, ENOENT) {
      // The entry has expired.
    }
  }
}
