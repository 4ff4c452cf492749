internal import ClientProtocol
internal import Determinism
internal import Exemptions
internal import Faults
internal import RaftCore
internal import RaftTypes
internal import Replica
internal import SimulatedStorage

// Fault injection.
extension SimulatedCluster {
  func injectNext() {
    guard isSafetyPhase else { return }
    if let (kind, batch) = faults.next(leader: leader?.id) {
      var isInjected = false
      for fault in batch {
        statistics.faultsDrawn += 1
        guard !reduction.omits(statistics.faultsDrawn), inject(fault) else { continue }
        statistics.faultsInjected += 1
        isInjected = true
      }
      // Count only faults with an immediate effect here. Others, such as a failing write, are
      // counted when they occur.
      if isInjected, kind.takesEffectImmediately { statistics.faults.add(kind) }
    }
    if let pause = faults.pause() { schedule(.fault, in: pause) }
  }

  /// - Returns: Whether the fault could be injected in the current state.
  func inject(_ fault: Fault) -> Bool {
    note("!!", "\(statistics.faultsDrawn): \(fault)")
    switch fault {
    case .crash(let id, let crashKind, let span):
      // Postpone half of the crashes until the node's next storage operation, when a crash does the
      // most damage.
      if node(id).isUp, node(id).awaitsRewrite || diskRandom.chance(1, in: 2) {
        node(id).pendingCrash = crashKind
      } else {
        crash(node(id), crashKind)
        schedule(.start(node(id).nodeIndex), in: span)
      }
    case .pause(let id, let span): return freeze(node(id), span)
    case .restart(let id, let span):
      guard node(id).isUp else { return false }
      restart(node(id), downtime: span)
    case .cut(let paths):
      for path in paths { network[nodeIndex(path.from), nodeIndex(path.to)].isPartitioned = true }
      return !paths.isEmpty
    case .heal: network.healPartitions()
    case .clog(let path, let span):
      let (from, to) = (nodeIndex(path.from), nodeIndex(path.to))
      network[from, to].stalledUntil = max(network[from, to].stalledUntil ?? now, now + span)
      eventQueue.add(.stallEnds(from: from, to: to), at: network[from, to].stalledUntil ?? now)
    case .reset(let a, let b):
      disconnect(nodeIndex(a), nodeIndex(b), reset: true)
      disconnect(nodeIndex(b), nodeIndex(a), reset: true)
    case .stallDisk(let id, let span):
      node(id).stalledUntil = max(node(id).stalledUntil, now + span)
    case .decay(let id, let corruption): self.corrupt(node(id), corruption)
    case .failWrite(let id): node(id).disk.failsNextWrite = true
    case .lie(let id, let span):
      // Let this disk ignore syncs only if all other disks are reliable and the node is not a
      // learner awaiting promotion. Otherwise two voters could lose synced data before the first
      // loss is detected.
      guard !nodes.contains(where: hasUnreliableDisk), canLoseDisk(node(id)),
        !possibleMemberships().contains(where: { $0.isBecomingVoter(id) })
      else { return false }
      node(id).disk.ignoresSyncs = true
      schedule(.syncsRestored(nodeIndex(id)), in: span)
    case .fillDisk(let id, let span):
      node(id).disk.capacity = node(id).disk.used
      schedule(.diskSpaceRestored(nodeIndex(id)), in: span)
    case .shortMemory(let id, let span): return exhaustMemory(node(id), span)
    case .failSync(let id): node(id).disk.failsNextSync = true
    case .jumpWallClock(let id, let milliseconds): node(id).clock.wallOffset += milliseconds
    case .transfer(let id): return sendOperatorRequest(node(id), .transferLeadership(to: nil))
    case .freezeInTransfer(let id, let delay, let span):
      guard sendOperatorRequest(node(id), .transferLeadership(to: nil)) else { return false }
      schedule(.freeze(node(id).nodeIndex, span), in: delay)
    case .snapshot(let id): return sendOperatorRequest(node(id), .takeSnapshot)
    case .churn(let kind): return self.injectMembershipChange(kind)
    case .putBack(let id): return restoreOldCopy(node(id))
    }
    return true
  }

  func exhaustMemory(_ node: SimulatedNode, _ span: TimeSpan) -> Bool {
    guard node.isUp, node.pausedUntil == nil, node.process?.isOutOfMemory != true else {
      return false
    }
    node.process?.isOutOfMemory = true
    enqueue(.memoryLow(true), to: node)
    schedule(.memoryRestored(node.nodeIndex, runID: node.runID), in: span)
    return true
  }

  func checkMemory(_ node: SimulatedNode, _ jobs: [StorageJob]) throws(SimulationViolation) {
    guard let process = node.process, process.memoryChecker.isAtLimit, process.view.isLeader
    else { return }
    for case .log(let write) in jobs {
      guard case .append(let entries) = write.change else { continue }
      for entry in entries where entry.term == process.view.term {
        guard case .command(let bytes) = entry.payload, !SafetyOracle.values(in: bytes).isEmpty
        else { continue }
        if process.memoryChecker.wasReceivedBelowLimit(bytes) {
          exempt(.putAcceptedBelowMemoryLimit)
          continue
        }
        if parameters.limitsClients, node.process?.memoryChecker.spendReserve(on: bytes) == true {
          reach(.memoryReserveUsed)
          continue
        }
        throw SimulationViolation(
          "memory: \(node.id) appends \(entry.position), a put that it received at its limit")
      }
    }
  }

  func memoryRestored(_ node: SimulatedNode) {
    guard node.process?.isOutOfMemory == true else { return }
    node.process?.isOutOfMemory = false
    enqueue(.memoryLow(false), to: node)
  }

  @discardableResult
  func freeze(_ node: SimulatedNode, _ span: TimeSpan) -> Bool {
    guard node.isUp, node.pausedUntil == nil else { return false }
    node.pausedUntil = now + span
    node.unresponsiveSince = now
    freezeHosting(on: node, for: span)
    schedule(.resume(node.nodeIndex), in: span)
    return true
  }

  /// Sends an operator request without waiting for the response. Returns false if the node is
  /// unavailable.
  func sendOperatorRequest(_ node: SimulatedNode, _ request: ClientRequest) -> Bool {
    let call = ClientCall(request, timeoutMilliseconds: 1000, caller: trustedCaller)
    guard node.isUp, node.pausedUntil == nil else { return false }
    enqueue(.call(call, tag: OperatorMembershipRequest.otherTag), to: node)
    return true
  }

  func node(_ id: NodeID) -> SimulatedNode { nodes[nodeIndex(id)] }
  private func nodeIndex(_ id: NodeID) -> Int { Int(id.number) - 1 }
}

extension FaultClass {
  /// Whether the fault is counted when injected, rather than when it later takes effect.
  fileprivate var takesEffectImmediately: Bool {
    switch self {
    case .clog, .swizzle, .cut, .oneWayCut, .coup, .heal, .reset, .pause, .restart, .stall,
      .wallJump, .transfer, .snapshot, .membership, .oldCopy, .shortMemory:
      true
    case .loss, .copy, .reordering, .kill, .powerLoss, .guardLoss, .reformat, .lostWrite,
      .tornWrite, .bitRot,
      .misdirectedWrite, .staleBlock, .readError, .writeError, .syncError, .lyingSync, .fullDisk,
      .drift, .lostReply, .retry:
      false
    }
  }
}
