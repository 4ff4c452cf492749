package import NetworkTypes

/// Deletes load balancers' connection tracking entries. A scan of the kernel's table continues
/// across calls, so that each call is short and even a large table is finished.
package final class TrackedFlowRemover {
  private let requests: NFTablesSocket
  private let listing = NetlinkListing("list tracked connections")
  /// The addresses of which the current scan has missed no flow. Nil between scans.
  private var covered: Set<IPAddress>?

  package init(_ socket: NFTablesSocket) { requests = socket }

  /// Records that the addresses may get new flows, which the current scan could miss.
  package func expectFlows(of addresses: some Sequence<IPAddress>) { covered?.subtract(addresses) }

  /// Returns false if some flows may remain.
  /// - Parameter addresses: the source addresses that the backends see. Other programs'
  ///   translations of a service address, such as a container's published port, have another.
  package func deleteFlows(of addresses: Set<IPAddress>) throws(NetworkError) -> Bool {
    guard !addresses.isEmpty else { return true }
    if covered == nil { try listing.start(TrackedFlow.listRequest()) }
    let complete = addresses.intersection(covered ?? addresses)
    // After an error or the end of the list, the next call starts again.
    covered = nil
    for _ in 0..<Limits.flowDatagramsPerCall {
      for flow in try TrackedFlow.next(in: listing).compactMap({ TrackedFlow($0) })
      where flow.isFullyTranslated && addresses.contains(flow.source.address) {
        try flow.delete(by: requests)
      }
      if !listing.isActive { return complete == addresses }
    }
    covered = complete
    return false
  }
}
