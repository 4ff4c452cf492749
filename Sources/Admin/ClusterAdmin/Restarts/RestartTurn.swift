package import AdminSupport
internal import ClientProtocol
internal import ClusterHealth
internal import Glibc
internal import KeyValueClient
internal import RaftTypes

/// A cluster-wide lock that lets one node restart at a time. The node that holds it "has the turn",
/// and the lock's value is that node's ID (decision 87).
///
/// The lock belongs to the node, not to a process: any process on the node's machine can share it,
/// and one process may release what another acquired.
package final class RestartTurn {
  /// What to do if the turn does not come in time, or if the restart would cause an outage.
  package enum Policy {
    case fail
    /// Wait for the whole time, and then go on with a warning. For the unit's `ExecStop`.
    case proceed
    /// Go on with a warning, without waiting for an obstacle to clear.
    case force
  }

  private enum Attempt {
    case granted(warnings: [String])
    /// Another node has the turn, or may have it.
    case busy(String)
    case blocked(String)
    /// The cluster cannot grant a turn.
    case unavailable(String, isFinal: Bool)
  }

  private static let lock = Quota.restartLock
  /// Errors that say that the cluster will not store the lock. A timeout, for one, does not.
  private static let lastingRejections: Set<ClientError.Code> = [
    .diskFull, .memoryFull, .quotaExceeded, .overloaded, .badRequest,
  ]

  private let node: NodeID
  private let monitor: any ProgressMonitor
  private let dialer = Dialer()
  /// Connects to the local node at first, and to all members once their addresses are known.
  private var client: KeyValueClient
  private var knowsMembers = false
  private let file: TurnFile?
  private var lease: HeldLease?
  /// The commit index of the previous status.
  private var commit: LogIndex?
  private var slot: RestartSlot?
  /// Whether too many voters' disks are full to commit a write. It then times out at a leader that
  /// has room.
  private var areDisksFull = false
  /// Why the latest request for the lock failed, if that is not expected to change.
  private var lastingError: ClientError?
  /// Whether the restart proceeds without the cluster's restart lock.
  private var isWaived = false
  private var warned: Set<String> = []

  /// Returns the restart lock for the node that `kvctl setup` installed. Nil if that node is not
  /// running, because stopping it then needs no coordination.
  /// - Parameter isKept: If true, also nil unless an earlier process has left a `TurnFile` behind.
  package static func ofInstalledNode(isKept: Bool = false, monitor: any ProgressMonitor)
    async throws(CommandFailure) -> RestartTurn?
  {
    guard !isKept || access(TurnFile.standardPath, F_OK) == 0,
      let directory = InstalledNode.directory,
      let node = try LocalNode.all(in: directory).first(where: \.isInstalled),
      try NodeProcess.running(on: node.data) != nil
    else { return nil }
    return try await RestartTurn(of: node, recordedIn: TurnFile.standardPath, monitor: monitor)
  }

  init(of local: LocalNode, recordedIn path: String, monitor: any ProgressMonitor)
    async throws(CommandFailure)
  {
    (node, self.monitor) = (NodeID(local.id), monitor)
    client = try local.adminClient(within: Limits.restartLockRequestTimeout, dialer: dialer)
    file = await TurnFile(at: path)
    guard file == nil else { return }
    warn("cannot create \(path), so the next node may have to wait until this turn expires")
  }

  /// Waits until the node holds the restart lock and can stop safely, or until `policy` gives up.
  /// Calling it again repeats the safety check.
  /// - Parameter isWanted: Ends the wait if it returns false.
  package func take(
    within wait: Duration, otherwise policy: Policy, while isWanted: () async -> Bool = { true }
  ) async throws(CommandFailure) {
    let end = ContinuousClock.now + wait
    var (blockedSince, unavailableSince) = (ContinuousClock.now, ContinuousClock.now)
    // Restarts that began together must not all give up at the same moment.
    let limit =
      policy == .proceed ? end + Limits.restartDeadlineStagger * Int(node.number % 6) : end
    while !isWaived, policy != .proceed || file?.isWaived != true, await isWanted() {
      guard !monitor.isInterrupted else { throw CommandFailure("interrupted", status: .negative) }
      // Even when ignoring obstacles, try to get the lock, so that nodes restart one at a time.
      let insists = policy == .force || policy == .proceed && .now >= end - wait / 4
      let reason: String
      var isOver = ContinuousClock.now >= limit
      switch await attempt(insisting: insists, isForced: policy == .force) {
      case .granted(let warnings):
        for warning in warnings { warn("during the restart, \(warning)") }
        if policy == .force { file?.waive() }
        return
      case .busy(let holder):
        (reason, blockedSince, unavailableSince) = (holder, .now, .now)
      case .blocked(let obstacle):
        (reason, unavailableSince) = (obstacle, .now)
        isOver = isOver || policy == .fail && .now >= blockedSince + Limits.restartBlockedTimeout
      case .unavailable(let cause, let isFinal):
        guard !isFinal, policy != .force,
          .now < unavailableSince + Limits.restartLockUnavailableTimeout
        else { return waive("cannot take a turn: \(cause)", policy) }
        (reason, blockedSince) = (cause, .now)
      }
      guard !isOver || policy == .fail else {
        return waive("did not get a turn: \(reason)", policy)
      }
      guard !isOver else {
        throw CommandFailure(
          "node \(node.number) may not restart now: \(reason); see kvctl status, or add --force",
          status: .negative)
      }
      if warned.insert(reason).inserted { monitor.warn("waiting to restart: \(reason)") }
      try? await Task.sleep(for: Limits.restartLockPollInterval)
    }
  }

  /// Leaves the lock held for the process that runs after the node's next start to release. If the
  /// lock was never acquired, removes the turn file instead.
  package func keep() {
    if lease == nil, file?.leave() == true { file?.remove() }
  }

  /// Releases the lock once the node has caught up and is a standby again, unless another local
  /// process still uses it. During a machine shutdown, the lock is kept for the next start.
  /// - Returns: What has not recovered in time, if anything. The lock is then left to expire.
  @discardableResult
  package func giveBack() async -> String? {
    defer { lease = nil }
    guard file?.leave() != false else { return nil }
    let end = ContinuousClock.now + Limits.restartCatchUpTimeout
    var readiness = MaintenanceReadiness(of: node)
    var obstacle: String?
    var standbyDeadline: ContinuousClock.Instant?
    while lease != nil || !isWaived {
      let isShuttingDown = await SystemdController.isShuttingDown
      if isShuttingDown == true { return nil }
      do throws(ClientError) {
        if lease == nil, try await holder() != node { break }
        let (check, pending) = try await readiness.poll(client)
        let unable = check.status.nodes.first { $0.id == node }?.condition(.vipUnable)
        obstacle = pending ?? unable?.message
        // The node may never have been able to hold the VIP, so that wait is short.
        if readiness.isSettled {
          standbyDeadline = standbyDeadline ?? .now + Limits.restartStandbyTimeout
        }
        if isShuttingDown == nil {
          obstacle = "systemctl is-system-running does not say whether this machine is going down"
        } else if readiness.isSettled, unable == nil || .now >= standbyDeadline ?? end {
          if let unable { warn("node \(node.number) \(unable.message)") }
          try await lease?.revoke()
          break
        }
      } catch {
        obstacle = error.message
      }
      guard .now < end, !monitor.isInterrupted else {
        file?.remove()
        return obstacle ?? "interrupted"
      }
      try? await Task.sleep(for: Limits.restartLockPollInterval)
    }
    file?.remove()
    return nil
  }

  private func attempt(insisting: Bool, isForced: Bool) async -> Attempt {
    var result: Attempt
    do throws(ClientError) { result = try await judge(insisting: insisting) } catch {
      // Users can overload a node, but that is no lack of a quorum.
      guard error.code != .overloaded else { return .busy(error.message) }
      let isFinal = [.unauthenticated, .permissionDenied].contains(error.code)
      return .unavailable(error.message, isFinal: isFinal)
    }
    if case .unavailable = result { return result }
    do throws(ClientError) {
      if let other = try await holder(), other != node {
        return .busy("node \(other.number) has the turn")
      }
      guard case .granted = result, lease == nil else { return result }
      // Each request would wait for its timeout, which lasts nearly as long as the node's slot.
      if areDisksFull, let lastingError {
        return try await attemptByClock(because: lastingError, insisting: insisting)
      }
      let request = LockRequest(timeToLive: Limits.restartLockTTL)
      do throws(ClientError) {
        lease = try await client.campaign(Self.lock, value: "\(node.number)", request).lease
      } catch {
        let isLasting = Self.lastingRejections.contains(error.code) || areDisksFull
        guard isLasting, error.code != .locked else { throw error }
        lastingError = error
        return try await attemptByClock(because: error, insisting: insisting)
      }
      // The previous holder may have stopped its node since the first check.
      result = try await judge(insisting: insisting)
      // Release the lock while this node cannot restart, because another node may be able to.
      if case .blocked = result { try await lease.take()?.revoke() }
      return result
    } catch {
      guard error.code != .locked else { return .busy("another node has the turn") }
      return isForced ? .unavailable(error.message, isFinal: true) : .busy(error.message)
    }
  }

  private func attemptByClock(because error: ClientError, insisting: Bool)
    async throws(ClientError) -> Attempt
  {
    let cause = "the restart lock cannot be taken (\(error.code.rawValue))"
    let result = try await judge(insisting: insisting)
    guard case .granted = result else { return result }
    guard slot?.isOpen(atSecond: time(nil)) == true else {
      return .busy("\(cause), so the nodes take turns by the clock")
    }
    warn("\(cause); the next node may restart in \(Limits.restartSlotSeconds) s, if that is safe")
    return result
  }

  private func judge(insisting: Bool) async throws(ClientError) -> Attempt {
    let status = try await client.status()
    if !knowsMembers {
      // The lease must be renewed while the local node is down.
      let others = status.nodes.filter { $0.id != node }.compactMap { Endpoint($0.clientAddress) }
      client = KeyValueClient(
        ClientConfiguration(
          toward: client.configuration.endpoints + others,
          deadline: Limits.restartLockRequestTimeout,
          dialer: dialer))
      knowsMembers = true
    }
    let check = StopCheck(status)
    slot = RestartSlot(of: node, in: status)
    let voters = status.nodes.filter(\.isVoter)
    areDisksFull = voters.count { $0.has(.diskFull) } * 2 >= voters.count
    let earlier = commit ?? .zero
    commit = status.nodes.map(\.commitIndex).max()
    guard check.assessment.quorum.hasLeaderAndQuorum else {
      let isExcluded = [.notMember, .superseded].contains(check.assessment.verdict)
      return .unavailable(check.leadershipObstacle, isFinal: isExcluded)
    }
    guard let own = status.nodes.first(where: { $0.id == node && $0.memberStatus != .nonMember })
    else {
      return .unavailable("node \(node.number) is not a member", isFinal: true)
    }
    let list = try await client.serviceAddresses()
    let verdict = RestartVerdict(for: own, check, list, commit: earlier)
    if let obstacle = verdict.obstacle, !insisting { return .blocked(obstacle) }
    return .granted(warnings: [verdict.obstacle].compactMap(\.self) + verdict.warnings)
  }

  /// Returns the node that holds the restart lock. If it is this node, starts renewing the lease.
  private func holder() async throws(ClientError) -> NodeID? {
    let leader = try await client.leader(of: Self.lock)
    let holder = leader.map { NodeID(UInt64($0.valueText) ?? 0) }
    let id = holder == node ? leader?.lease : nil
    // A renewal now leaves the whole lifetime for the restart, even if this process exits.
    lease = if let id { try await client.keepLease(id) } else { nil }
    return holder
  }

  private func waive(_ reason: String, _ policy: Policy) {
    warn("\(reason); going on without one")
    isWaived = true
    if policy != .proceed { file?.waive() }
  }

  private func warn(_ message: String) {
    if warned.insert(message).inserted { monitor.warn("warning: \(message)") }
  }
}
