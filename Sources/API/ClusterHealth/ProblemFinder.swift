package import ClientProtocol
internal import RaftTypes

/// Derives the problems of `ClusterAssessment` from the nodes' conditions and measurements.
struct ProblemFinder {
  typealias Problem = ClusterAssessment.Problem

  let status: ClusterStatus
  let quorum: QuorumEvidence

  /// In the order of their codes, and otherwise in that of the nodes and addresses.
  var problems: [Problem] {
    let all =
      status.nodes.flatMap(problems) + leadership + vip + addresses + differingSettings + clocks
      + differingStates + links + slowness
    return HealthCode.allCases.flatMap { code in all.filter { $0.code == code } }
  }

  private var responding: [NodeStatus] { status.nodes.filter(\.reachable) }

  /// In a restored copy, an address without a holder is the intended state, and no outage.
  private var areAddressesDisabled: Bool {
    status.isCopy && responding.allSatisfy { $0.has(.addressesDisabled) }
  }

  private func problems(of node: NodeStatus) -> [Problem] {
    var conditions = node.reachable ? node.conditions + measuredConditions(of: node) : []
    if status.cutOff.contains(node.id) {
      let message = "runs, but does not respond to its peers at \(node.peerAddress)"
      conditions.append(NodeCondition(.peerUnreachable, message))
    } else if !node.reachable {
      conditions.append(NodeCondition(.nodeUnreachable, "is unreachable"))
    }
    if node.memberStatus == .nonMember {
      let message = "is not a member (it was removed, or has not been added)"
      conditions.append(NodeCondition(.notMember, message))
    }
    conditions.removeAll { $0.message == StatusPhrase.copyWithNothingDisabled }
    // The leader's conditions only summarize address problems. Drop them if the full list is known.
    let abridged: [HealthCode] = [.addressDown, .addressUnknown, .addressNoFailover]
    let isListed = status.addresses != nil || areAddressesDisabled
    if node.has(.diskFull) { conditions.removeAll { $0.code == .diskLow } }
    return conditions.filter { !isListed || !abridged.contains($0.code) }.map {
      var problem = Problem(
        $0.code, of: node.id, $0.message + measurement(for: $0.code, of: node),
        isOutage: causesOutage($0.code, on: node))
      if $0.code == .logCorrupt, problem.isOutage { problem.remedy = corruptLogRemedy }
      return problem
    }
  }

  /// The next step when a corrupt log may be what prevents an election.
  private var corruptLogRemedy: String {
    let absent = status.nodes.filter { $0.isVoter && !status.isConnected($0) }.map(\.id.description)
    guard !absent.isEmpty else {
      return "if no leader is elected within a minute, no voter has an intact copy: stop the "
        + "nodes, and see kvctl recover plan"
    }
    return "start \(absent.joined(separator: " and ")), which may have an intact copy; if that is "
      + "impossible, see kvctl recover plan"
  }

  /// Returns the memory figures to append to a `memoryFull` message, or "" for any other code.
  private func measurement(for code: HealthCode, of node: NodeStatus) -> String {
    guard code == .memoryFull, let used = node.details?.memoryBytes,
      let limit = node.details?.memoryLimitBytes
    else { return "" }
    return ": it uses \(used >> 20) of \(limit >> 20) MiB, with \(node.keys) keys"
  }

  private func causesOutage(_ code: HealthCode, on node: NodeStatus) -> Bool {
    let isLeader = node.id == status.leader
    switch code {
    case .superseded, .notMember, .rejected: return !quorum.hasLeaderAndQuorum
    case .logCorrupt, .stateCorrupt: return node.isVoter && !quorum.hasLeaderAndQuorum
    case .peerUnreachable, .nodeUnreachable: return node.isVoter && !quorum.canCommit
    case .diskHung, .filesLost: return node.isVoter && !quorum.canCommit
    case .diskFull: return isLeader || node.isVoter && !quorum.canCommit
    case .memoryFull: return isLeader
    case .certificateInvalid, .clientsClosed: return isLeader || node.details?.isWitness != true
    case .vipLacking: return status.vip?.holder == nil
    case .vipBlocked, .addressDown, .addressUnknown: return true
    case _: return false
    }
  }

  /// The conditions that follow from a node's measurements, before they affect clients.
  private func measuredConditions(of node: NodeStatus) -> [NodeCondition] {
    guard let details = node.details else { return [] }
    var found: [NodeCondition] = []
    let used = details.memoryBytes ?? 0
    // A snapshot needs at most as much space as the data takes in memory.
    if let free = details.diskFreeBytes,
      free < HostCheck.diskReserve || free - HostCheck.diskReserve < used
    {
      found.append(NodeCondition(.diskLow, "has only \(free >> 20) MiB of free disk space"))
    }
    if let limit = details.memoryLimitBytes, used >= limit / 10 * 9, !node.has(.memoryFull),
      !node.has(.historyShortened)
    {
      let message = "uses \(used >> 20) MiB, close to its memory.limit of \(limit >> 20) MiB"
      found.append(NodeCondition(.memoryLow, message))
    }
    if let left = details.certificateSecondsLeft, left < Limits.certificateWarningSeconds,
      !node.has(.certificateInvalid)
    {
      let hours = left / 3600
      let time = hours < 48 ? "\(hours + 1) h" : "\(hours / 24 + 1) days"
      let expiry = left == 0 ? "has expired" : "expires within \(time)"
      found.append(NodeCondition(.certificateExpiring, "has a certificate that \(expiry)"))
    }
    return found
  }

  private var leadership: [Problem] {
    let twoVoters = Problem(.twoVoters, ClusterStatus.twoVotersWarning)
    guard !quorum.hasLeaderAndQuorum, quorum.voters > 0 else {
      return quorum.voters == 2 ? [twoVoters] : []
    }
    guard quorum.reachable >= quorum.needed else {
      let message = "no quorum: \(quorum.reachable) of \(quorum.voters) voters can be reached"
      return [Problem(.noQuorum, message, isOutage: true)]
    }
    let message =
      status.leader.map { "the leader, \($0), does not respond" }
      ?? "no leader, although a majority of the voters responds"
    var problem = Problem(.noLeader, message, isOutage: true)
    if status.leader == nil, responding.contains(where: { $0.isVoter && $0.has(.logCorrupt) }) {
      problem.remedy = corruptLogRemedy
    }
    return [problem]
  }

  private var links: [Problem] {
    status.failedLinks.map { from, to in
      Problem(
        .linkDown, of: from.id, "cannot connect to \(to.id) at \(to.peerAddress)",
        isOutage: !quorum.hasLeaderAndQuorum && from.isVoter && to.isVoter)
    }
  }

  /// Names the nodes that have slow links, and says what the slow voters cost.
  private var slowness: [Problem] {
    let links = status.slowLinks
    let blamed = ClusterStatus.nodes(toBlameFor: links.map(\.ends))
    let found = blamed.map { node in
      let own = links.filter { $0.ends.contains(node) }
      let peers = status.nodes.map(\.id).filter { peer in
        peer != node && own.contains { $0.ends.contains(peer) }
      }
      let list = peers.map(\.description).joined(separator: ", ")
      return Problem(.networkSlow, of: node, "has a bad network path to \(list): \(own[0].problem)")
    }
    let storing = status.nodes.filter { $0.isVoter && $0.canStore && status.isConnected($0) }
    var slow = storing.filter { $0.has(.diskSlow) || $0.has(.cpuSlow) }.map(\.id)
    // Leaving out a slow node also leaves out its links.
    let others = links.map(\.ends).filter { ends in !ends.contains(where: slow.contains) }
    slow += ClusterStatus.nodes(toBlameFor: others).filter(storing.map(\.id).contains)
    guard !slow.isEmpty, quorum.canCommit else { return found }
    let names = slow.map(\.description).joined(separator: " or ")
    let spare = storing.count - slow.count - quorum.needed
    if spare < 0 { return found + [Problem(.writesSlow, "writes are slow: they need \(names)")] }
    guard spare < status.survivableFailures else { return found }
    let failures = spare == 0 ? "another voter fails" : "\(spare + 1) other voters fail"
    return found + [Problem(.failoverSlow, "if \(failures), writes will wait for \(names)")]
  }

  private var vip: [Problem] {
    guard let vip = status.vip, vip.holder == nil else { return [] }
    let state =
      quorum.isComplete || quorum.hasLeaderAndQuorum ? "no holder" : "no holder that can be reached"
    return [Problem(.vipDown, "the VIP \(vip.address) has \(state)", isOutage: true)]
  }

  private var addresses: [Problem] {
    guard !areAddressesDisabled else { return [] }
    return (status.addresses ?? []).flatMap { address in
      var found: [Problem] = []
      let subject = "\(address.name) at \(address.address)"
      if let code = address.code {
        found.append(
          Problem(code, "\(subject) \(address.problem)", isOutage: address.state != .serving))
        if status.leader == nil, address.state != .serving {
          // A forced pin is out of the question while other nodes are seen to run.
          let pin = " or, if all other hosts are off, run kvctl address pin --all --force"
          found[0].remedy = "restore the quorum" + (status.cutOff.isEmpty ? pin : "")
        }
      }
      if address.state == .serving, address.failedBackends > 0 {
        let share = "\(address.failedBackends) of \(address.backends)"
        found.append(Problem(.backendsDown, "\(subject) has \(share) backends down"))
      }
      for index in found.indices { found[index].address = address.address }
      return found
    }
  }

  /// The settings on which voters disagree. Learners are exempt, because those at a second site
  /// have their own settings.
  private var differingSettings: [Problem] {
    NodeInfoField.all.compactMap { field in
      guard let setting = field.setting else { return nil }
      let values = responding.filter(\.isVoter).compactMap { node in
        node.details.flatMap(field.read).map { (node: node.id, text: $0) }
      }
      guard values.contains(where: { $0.text != values[0].text }) else { return nil }
      let list = values.map { "\($0.text) on \($0.node)" }.joined(separator: ", ")
      return Problem(.settingsDiffer, "the voters disagree on \(setting): \(list)")
    }
  }

  /// Compares with the median, because the reporting node's own clock may be the wrong one.
  private var clocks: [Problem] {
    let offsets = responding.compactMap { node in
      node.details?.clockOffsetSeconds.map { (node: node, seconds: Int64($0)) }
    }
    guard !offsets.isEmpty else { return [] }
    let median = offsets.map(\.seconds).sorted()[offsets.count / 2]
    return offsets.compactMap { node, seconds in
      let skew = seconds - median
      guard abs(skew) >= Limits.clockSkewSeconds, !node.has(.clockSkew) else { return nil }
      let direction = skew > 0 ? "ahead of" : "behind"
      return Problem(
        .clockSkew, of: node.id, "has a clock that is \(abs(skew)) s \(direction) its peers'")
    }
  }

  /// Names both nodes, because neither is known to be right.
  private var differingStates: [Problem] {
    responding.compactMap { node in
      let other = responding.first {
        $0.appliedIndex == node.appliedIndex && $0.stateHash != node.stateHash
      }
      return other.map {
        Problem(
          .stateDiffers, of: node.id,
          "differs from \($0.id) in state hash at index \(node.appliedIndex.number); "
            + HealthCode.stateDiffers.remedy)
      }
    }
  }
}

extension ClusterStatus {
  /// Whether a node reports that it is part of a restored copy, whose addresses are disabled.
  package var isCopy: Bool { nodes.contains { $0.reachable && $0.has(.addressesDisabled) } }

  package static let twoVotersWarning =
    "two voters tolerate no failure: add a third or a witness (kvctl setup --join TOKEN "
    + "--witness), or, before shutting one down, run kvctl member demote NODE"
}
