internal import ClientProtocol
internal import KeyValueClient
internal import RaftTypes

extension KeyValueClient {
  /// Moves service addresses off a member before its removal. A removed node can no longer report a
  /// release, so they would be down until its leases have expired.
  ///
  /// This is best effort, because a removal may be what repairs the cluster.
  /// - Returns: whether the caller must undrain the member.
  func vacate(_ member: NodeID, within timeout: DurationArgument) async -> Bool {
    guard let list = try? await serviceAddresses() else { return false }
    let movable = list.addresses.filter {
      $0.holder == member && list.isServing($0) && !list.condition(of: $0).standbys.isEmpty
    }.map(\.address)
    // The cluster rejects the removal of a pinned holder.
    let hasPin = list.addresses.contains { $0.holder == member && $0.pin != nil }
    guard !movable.isEmpty, !hasPin else { return false }
    do { try await drainMember(member, ifUnknown: .sendAgain) } catch {
      if error.outcome == .notApplied { return false }
    }
    _ = try? await ServiceAddressPoller(self, timeout).until { list in
      !list.addresses.contains { movable.contains($0.address) && $0.holder == member }
    }
    return !list.nodes.contains { $0.id == member && $0.isDrained }
  }
}
