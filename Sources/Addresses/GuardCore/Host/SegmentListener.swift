import NetworkTypes

/// Keeps the kernel reporting other hosts' use of the channels' addresses.
struct SegmentListener {
  private var subscribed: [(address: IPAddress, link: HostObservation.Link)] = []
  /// While set, an unanswered probe proves nothing.
  private(set) var failure: String?

  mutating func update(
    for channels: [GuardChannel], relaying: [AddressPlacement], neighbors: [PathProber.Neighbor],
    in kernel: any HostNetwork
  ) {
    let placed = channels.filter(\.isPlaced).flatMap { $0.placements + ($0.update?.added ?? []) }
    let wanted = (placed + relaying).map { (address: $0.address, link: $0.link) } + neighbors
    guard failure != nil || !wanted.elementsEqual(subscribed, by: ==) else { return }
    do throws(HostNetworkError) {
      try kernel.listen(for: wanted)
      (subscribed, failure) = (wanted, nil)
    } catch {
      failure = error.description
    }
  }
}
