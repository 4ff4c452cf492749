package import NetworkTypes

/// Deletes released addresses' tracked connections. A scan of the kernel's table continues
/// across calls, so that each call is short and even a large table is finished.
package final class TrackedFlowRemover {
  private let requests: NFTablesSocket
  private let listing = NetlinkListing("list tracked connections")
  /// The addresses whose flows the current scan has seen from its start. Nil between scans.
  private var covered: Set<IPAddress>?

  package init(_ socket: NFTablesSocket) { requests = socket }

  /// Records that the addresses may get new flows, which the current scan could miss.
  package func expectFlows(of addresses: some Sequence<IPAddress>) { covered?.subtract(addresses) }

  /// Returns false if some flows may remain.
  /// - Parameters:
  ///   - addresses: the source addresses that load balancers' backends see.
  ///   - held: those of them for which other programs' translations go too, such as a container's
  ///     published port. On a host that never held an address, those serve its own clients.
  package func deleteFlows(of addresses: Set<IPAddress>, held: Set<IPAddress> = [])
    throws(NetworkError) -> Bool
  {
    guard !addresses.isEmpty else { return true }
    if covered == nil { try listing.start(TrackedFlow.listRequest(onlyDNAT: held.isEmpty)) }
    let complete = addresses.intersection(covered ?? addresses)
    // After an error or the end of the list, the next call starts again.
    covered = nil
    for _ in 0..<Limits.flowDatagramsPerCall {
      for flow in try TrackedFlow.next(in: listing).compactMap({ TrackedFlow($0) })
      where flow.isFullyTranslated && addresses.contains(flow.source.address)
        || flow.sends(from: held)
      {
        try flow.delete(by: requests)
      }
      if !listing.isActive { return complete == addresses }
    }
    covered = complete
    return false
  }
}
