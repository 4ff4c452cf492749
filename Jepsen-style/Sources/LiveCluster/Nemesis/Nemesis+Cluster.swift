internal import ClientProtocol
internal import Determinism
internal import Faults
internal import KeyValueClient
internal import RaftTypes

extension Nemesis {
  /// Transfers leadership to a random other node.
  func transfer(_ random: inout SeededRandom) async -> ActiveFault? {
    // A transfer to the leader succeeds and changes nothing, so the leader must be known.
    guard let before = (try? await transferClient.status())?.leader else { return nil }
    let others = nodes.ids.filter { $0 != before }
    let target = others.pick(&random)
    let outcome: FaultInjectionResult
    do {
      let leader = try await transferClient.transferLeadership(to: target)
      outcome = .injected("\(leader) leads after \(before)")
    } catch {
      outcome = .notInjected("\(error.code.rawValue): \(error.message)")
    }
    let result = outcome
    return ActiveFault(summary: "transfer to \(target)", duration: .milliseconds(500)) {
      () async throws(HarnessError) in result
    }
  }

  /// Removes a voter and adds it back with an empty disk, or demotes it and promotes it again.
  func changeMembers(_ random: inout SeededRandom) async throws(HarnessError) -> ActiveFault? {
    guard let node = claimDamageVictim(&random) else { return nil }
    let isRemoval = random.chance(2, in: 3)
    let duration = Duration.milliseconds(300 + random.below(2000))
    let reached = await retryChange(node, within: 15) {
      if isRemoval {
        _ = try? await self.client.removeMember(node)
      } else {
        _ = try? await self.client.demoteMember(node)
      }
    } until: { status in
      status == (isRemoval ? .nonMember : .learner)
    }
    return ActiveFault(summary: "\(isRemoval ? "remove" : "demote") \(node)", duration: duration) {
      () async throws(HarnessError) in
      if isRemoval {
        _ = self.nodes.kill(node)
        self.nodes.wipe(node)
        try self.nodes.start(node)
      }
      let returned = await self.retryChange(node, within: 40) {
        if isRemoval {
          await self.add(node)
        } else {
          _ = try? await self.client.promoteMember(node)
        }
      } until: {
        $0 == .voter
      }
      let change = isRemoval ? "left" : "was a learner"
      let evidence = "\(node) \(change), and is \(returned ? "" : "not ")a voter again"
      return try await self.startAndAwaitCatchUp(node, reached ? evidence : nil, mayWipe: false)
    }
  }

  private func add(_ node: NodeID) async {
    let nodeClient = nodes.client(at: [nodes.endpoint(node)], deadline: .seconds(1))
    defer { nodeClient.close() }
    // Add the node even if its disk is not empty. The node may have received data during an earlier
    // attempt to join. The leader aborts such an attempt if another fault makes the node
    // unreachable.
    guard let response = try? await nodeClient.node() else { return }
    let (peer, address) = nodes.addresses(node)
    _ = try? await client.addMember(response, peerAddress: peer, clientAddress: address)
  }

  /// Retries `change` until `node` has the expected status in the committed membership. Retries are
  /// needed because concurrent faults make some calls fail. Returns false on timeout.
  private func retryChange(
    _ node: NodeID, within seconds: UInt64, _ change: () async -> Void,
    until isReached: (MemberStatus) -> Bool
  ) async -> Bool {
    let end = stopwatch.now + seconds * 1_000_000_000
    while stopwatch.now < end {
      if let view = try? await client.members(), view.leader != nil, view.isCommitted,
        !view.isJoint
      {
        let status = view[node]?.memberStatus ?? .nonMember
        if isReached(status) { return true }
        if status != .joining { await change() }
      }
      try? await Task.sleep(for: .milliseconds(100))
    }
    return false
  }
}
