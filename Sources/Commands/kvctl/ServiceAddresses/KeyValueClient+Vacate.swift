internal import AdminSupport
internal import ClientProtocol
internal import KeyValueClient
internal import RaftTypes

extension KeyValueClient {
  /// Moves service addresses off a member before its removal. A removed node can no longer report a
  /// release, so they would be down until its leases have expired.
  ///
  /// The move is best effort, because a removal may be what repairs the cluster.
  /// - Returns: whether the caller must undrain the member.
  /// - Throws: if it is unknown which addresses the member holds.
  func vacate(
    _ member: NodeID, within timeout: DurationArgument,
    warn: (String) -> Void = { Terminal.printError("warning: \($0)") }
  ) async throws(CommandFailure) -> Bool {
    let list: ServiceAddressList
    do { list = try await serviceAddresses() } catch {
      // An older server without this API endpoint has no service addresses.
      if error.code == .notFound { return false }
      throw CommandFailure(
        "nothing was changed, because the service addresses of node \(member.number) could not be "
          + "listed (--no-drain skips this step): \(error.message)",
        status: CommandFailure.Status(error), cause: error.cause)
    }
    let movable = list.addresses.filter {
      $0.holder == member && list.isServing($0) && !list.condition(of: $0).standbys.isEmpty
    }.map(\.address)
    // The cluster rejects the removal of a pinned holder.
    let hasPin = list.addresses.contains { $0.holder == member && $0.pin != nil }
    // Only a member can confirm that it no longer takes addresses without a quorum.
    let isRunning = list.nodes.contains { $0.id == member && $0.isReporting }
    func isAwaited(_ one: ServiceAddressList.Address) -> Bool {
      movable.contains(one.address) && one.holder == member
        || isRunning && one.hosts.contains(member)
    }
    guard list.addresses.contains(where: isAwaited), !hasPin else { return false }
    let risk = "node \(member.number)'s service addresses may be down until their leases expire"
    do { try await drainMember(member, ifUnknown: .sendAgain) } catch {
      if error.outcome == .notApplied {
        warn("\(risk), because the drain failed: \(error.message)")
        return false
      }
    }
    let hasMoved = try? await ServiceAddressPoller(self, timeout).until { list in
      !list.addresses.contains(where: isAwaited)
    }
    if hasMoved != true {
      warn("\(risk), because their move was not confirmed; see kvctl address ls")
    }
    return !list.nodes.contains { $0.id == member && $0.isDrained }
  }
}
