internal import AdminSupport
package import Certificates
package import ClientProtocol
internal import ClusterBootstrap
internal import DurableFiles
internal import FoundationEssentials
internal import Glibc
package import KeyValueClient
internal import NetworkTypes
internal import NodeConfig
package import RaftTypes

extension MachineSetup {
  /// This machine's node ID and member status after a join.
  package struct JoinResult {
    package let node: NodeID
    package let status: MemberStatus
    /// Members that do not respond.
    package let unreachable: [NodeID]
    package let voters: Int
    package let wasMember: Bool
    package let changes: [String]
    /// The flags that this machine lacks to hold its service addresses. Nil if that is unknown.
    package let standbyFlags: [String]?
  }

  /// Joins a cluster that uses TLS. The certificates obtained with the single-use token are kept if
  /// a later step fails, so the join can be retried.
  package func join(with token: JoinToken, as targetRole: MemberTargetRole) async throws
    -> JoinResult
  {
    guard let issuer = Endpoint(token.endpoint) else {
      throw CommandFailure(
        "the join token is incomplete; copy and paste the entire token", status: .usage)
    }
    if let existing {
      guard try existing.certificateDirectory.ca()?.fingerprint == token.fingerprint else {
        throw CommandFailure(
          "\(existing.data) contains data from a cluster with a different CA; add --reset to "
            + "move it aside; the token was not used")
      }
      try dialer.encrypt(asStartingNodeIn: existing.data)
      return try await join(
        existing.id, through: dialer.client(issuer, within: timeout), as: targetRole)
    }
    try prepare(directory)
    let enrollment = try await NodeEnrollment.redeem(token, orReuse: directory, dialer: dialer)
    try store(enrollment, as: enrollment.node)
    let cluster = dialer.client(issuer, within: timeout)
    let id = try await ownID(in: cluster.members()) ?? enrollment.node
    if id != enrollment.node { try store(enrollment, as: id) }
    transaction.note =
      transaction.note
      ?? "\(directory)/n\(id) keeps the certificates, so the command can be repeated"
    return try await join(id, through: cluster, as: targetRole)
  }

  /// Joins a cluster that does not use TLS, or reconfigures a node that already has data and
  /// certificates.
  package func join(
    through member: () throws -> KeyValueClient, as targetRole: MemberTargetRole
  ) async throws -> JoinResult {
    if let existing { try dialer.encrypt(asStartingNodeIn: existing.data) }
    let cluster = try member()
    let membership: MembershipResponse
    do throws(ClientError) { membership = try await cluster.members() } catch {
      guard error.cause == .tlsRequired else { throw error }
      throw CommandFailure(
        "this cluster uses TLS, so --join requires a token; run kvctl member token on a member",
        status: .usage)
    }
    let next = (membership.members.map(\.id.number).max() ?? 0) + 1
    return try await join(
      existing?.id ?? ownID(in: membership) ?? next, through: cluster, as: targetRole)
  }

  /// Stops the local node and renames its data directory, so that the machine can join with an
  /// empty one. This is not done if the node already belongs to the cluster reachable at `member`.
  package func reset(toJoin member: Endpoint, with token: JoinToken?) async throws {
    guard let existing else { return }
    if try token == nil || existing.certificateDirectory.ca()?.fingerprint == token?.fingerprint {
      try dialer.encrypt(asStartingNodeIn: existing.data)
      let client = dialer.client(member, within: timeout)
      let status = try await statusWithLeader(of: client)
      let isMember = status.nodes.contains {
        $0.id.number == existing.id && $0.memberStatus != .nonMember
      }
      guard existing.cluster != status.cluster || !isMember else { return }
      let (own, target) = (existing.cluster, status.cluster)
      if own.number == target.number, own.epoch > target.epoch,
        await !Self.isDismissed(own, by: client)
      {
        throw CommandFailure(
          "this node is in recovery epoch \(own.epoch), which is newer than recovery epoch "
            + "\(target.epoch) of the node at \(member); nothing was changed. To keep "
            + "this node's data, use --reset on that machine instead. To discard it, as after a "
            + "drill, first run there: \(own.dismissCommand)"
        )
      }
    }
    if let other = try directoryWithData(except: existing.data) {
      throw CommandFailure(
        "both \(existing.data) and \(other) contain data, and --reset moves only one node aside; "
          + "move the other nodes' directories away, or choose another --data; nothing was changed"
          + (token == nil ? "" : ", and the token was not used"))
    }
    if !SystemdController.isPresent { try OfflineNodeOperations.checkIsIdle(existing.data) }
    // Redeem the single-use join token first. If it has already been used, the command then fails
    // before changing anything.
    var enrollment: NodeEnrollment?
    if let token {
      enrollment = try await NodeEnrollment.redeem(token, dialer: dialer)
      transaction.note = "the token is used up: create another with kvctl member token"
    }
    if SystemdController.isPresent {
      try await transaction.recordRunning(SystemdController.unit)
      try await SystemdController.stop()
    }
    try moveAside(existing)
    if let enrollment { try store(enrollment, as: enrollment.node) }
  }

  /// Whether the server reports that an operator has told it to ignore the given recovery epoch (a
  /// generation of the cluster after a disaster recovery). False if it does not respond, so that
  /// the local data is kept.
  private static func isDismissed(_ epoch: ClusterID, by client: KeyValueClient) async -> Bool {
    let report = try? await client.epochReport()
    return report?.epochs.contains(RecoveryEpochReport.DetectedRecoveryEpoch(epoch, .dismissed))
      == true
  }

  private func moveAside(_ existing: LocalNode) throws(CommandFailure) {
    let lock = try OfflineNodeOperations.lock(existing.data)
    defer { withExtendedLifetime(lock) {} }
    let before = try LocalCluster.dataDirectories(directory).filter { $0 != existing.data }
    let aside = "\(directory)/\(ClusterCreation.asidePrefix)n\(existing.id)-\(time(nil))"
    do { try DurableFile.move(existing.data, to: aside) } catch {
      throw CommandFailure(
        "cannot move \(existing.data) aside (\(String(cString: strerror(error.code)))); move its "
          + "contents elsewhere manually, and repeat the command")
    }
    _ = try? DurableFile.move(RootPassword(in: directory).file, to: RootPassword(in: aside).file)
    transaction.onUndo { try moveBack(aside, to: existing.data, keeping: before) }
    transaction.report(.move, "\(existing.data) to \(aside)")
    monitor.warn("the old data is in \(aside); it may have writes that the joined cluster lacks")
  }

  /// Undoes `moveAside` by restoring the old data directory.
  /// - Parameter others: Node directories that existed before this join attempt and must not be
  ///   removed.
  private func moveBack(_ aside: String, to data: String, keeping others: [String])
    throws(CommandFailure)
  {
    // Remove the directories created by this join attempt. Only directories without an identity
    // file are removed, because they contain no data other than certificates.
    for path in try LocalCluster.dataDirectories(directory)
    where !others.contains(path) && access(path + "/identity", F_OK) != 0 {
      try NodeSetupUndoLog.emptyNode(path)
      rmdir(path)
    }
    do { try DurableFile.move(aside, to: data) } catch {
      throw CommandFailure(
        "cannot move \(aside) back to \(data): \(String(cString: strerror(error.code)))")
    }
    _ = try? DurableFile.move(RootPassword(in: data).file, to: RootPassword(in: directory).file)
    monitor.warn("the old data is back in \(data)")
  }

  var timeout: Duration { .seconds(10) }

  /// Returns the ID of the member registered with this machine's peer address. That member is
  /// either this machine or the one it replaces.
  private func ownID(in membership: MembershipResponse) -> UInt64? {
    membership.members.first { $0.peerAddress == "\(advertised.peer)" }?.id.number
  }

  func directoryWithData(except own: String? = nil) throws -> String? {
    try LocalCluster.dataDirectories(directory).first { try $0 != own && LocalCluster.hasData($0) }
  }

  private func store(_ enrollment: NodeEnrollment, as id: UInt64) throws {
    // Check again that no node directory contains data, because data may have been written while
    // the join token was being redeemed.
    if let occupied = try directoryWithData() {
      throw CommandFailure(
        "\(occupied) contains data; move it away or choose another --data, and repeat the command")
    }
    let path = "\(directory)/n\(id)"
    try enrollment.write(for: file(id), in: path)
    dialer.encrypt(try ClientCertificates(of: CertificateDirectory(in: path)))
    // Remove the other node directories, which contain at most certificates from earlier join
    // attempts.
    for other in try LocalCluster.dataDirectories(directory) where other != path {
      try DirectoryRemoval.removeNode(other)
    }
  }

  private func join(
    _ id: UInt64, through cluster: KeyValueClient, as targetRole: MemberTargetRole
  ) async throws -> JoinResult {
    let node = NodeID(id)
    let status = try await statusWithLeader(of: cluster)
    let member = try await cluster.members()[node]
    if let existing, existing.cluster != status.cluster || member == nil {
      let owner =
        existing.cluster == status.cluster
        ? "a member that was removed"
        : existing.cluster.number == status.cluster.number
          ? "another recovery epoch" : "another cluster"
      throw CommandFailure(
        "\(existing.data) contains data from \(owner); add --reset to move it aside; nothing "
          + "was changed")
    }
    let hasMoved = member.map {
      $0.peerAddress != "\(advertised.peer)" || $0.clientAddress != "\(advertised.client)"
    }
    if let member, hasMoved == true, status.nodes.contains(where: { $0.id == node && $0.reachable })
    {
      throw CommandFailure(
        "node \(id) is running at \(member.clientAddress): stop it first, or join with a token for "
          + "a new ID")
    }
    let goal = try Self.goal(of: node, currently: member?.memberStatus, targetRole: targetRole)
    try await start(
      id, inherited: inherited(from: cluster, status, isVoter: goal == .voter), joining: status)
    var waiter = MembershipChangeWaiter(node: node, goal: goal, monitor: monitor)
    do {
      // Wait for the node to respond only if its data directory is empty. A node with data responds
      // only once it has a leader, and the leader may be unable to reach it until its new address
      // has been registered.
      let found = existing == nil ? try await waitForResponse() : nil
      // Make the waiter require that the membership lists the ID of the node's new data directory
      // (its disk incarnation). No membership change needs to be requested, because the leader
      // detects a replaced disk automatically.
      waiter.disk = found?.disk
      if member == nil { try transaction.checkIsNotInterrupted() }
      if let found, member == nil {
        try await cluster.addMember(
          found, peerAddress: "\(advertised.peer)", clientAddress: "\(advertised.client)",
          as: targetRole)
      } else if hasMoved == true {
        try await cluster.moveMember(
          node, peerAddress: "\(advertised.peer)", clientAddress: "\(advertised.client)")
        transaction.report(.register, "the new address of node \(id)")
      }
    } catch {
      transaction.isCommitted = (error as? ClientError)?.outcome == .unknown
      throw error
    }
    // The member may now count toward the quorum, so do not roll the setup back unless the leader
    // removes the member.
    transaction.isCommitted = true
    do throws(CommandFailure) {
      try await waiter.wait(cluster, until: .now + Limits.joinTimeout)
    } catch {
      transaction.isCommitted = (try? await cluster.members()).map(waiter.state) != .removed
      throw error
    }
    // Wait until a new learner has a leader: the membership change can commit before the leader
    // first contacts the learner.
    let end = ContinuousClock.now + timeout
    while goal == .learner, .now < end, try await waitForResponse().hasLeader == false {
      try await Task.sleep(for: .milliseconds(100))
    }
    return await result(for: node, as: goal, in: cluster, (try? await cluster.status()) ?? status)
  }

  func result(
    for node: NodeID, as goal: MemberStatus, in cluster: KeyValueClient, _ latest: ClusterStatus
  ) async -> JoinResult {
    let flags =
      isWitness || goal == .learner
      ? [] : await missingFlags { try await StandbyRequirements(of: node, in: cluster) }
    var latest = latest
    if latest.nodes.contains(where: { !$0.reachable }) {
      // Machines that are set up at the same time take a moment to find each other.
      try? await Task.sleep(for: .seconds(2))
      latest = (try? await cluster.status()) ?? latest
    }
    let unreachable = latest.nodes.filter { !$0.reachable && $0.id != node }.map(\.id)
    return JoinResult(
      node: node, status: goal, unreachable: unreachable,
      voters: latest.nodes.count { $0.memberStatus == .voter }, wasMember: existing != nil,
      changes: transaction.changes, standbyFlags: flags)
  }

  /// The flags of `kvctl setup` that this machine lacks, or nil with a warning if that is unknown.
  package func missingFlags(for requirements: () async throws -> StandbyRequirements) async
    -> [String]?
  {
    do {
      return try ServiceAddressHostSetup.missingFlags(for: await requirements(), configuration.path)
    } catch {
      monitor.warn("cannot tell whether this machine is a standby (\(error)); see kvctl address ls")
      return nil
    }
  }

  /// Returns the member status that the node should reach. Setup never promotes or demotes an
  /// existing member.
  static func goal(
    of node: NodeID, currently status: MemberStatus?, targetRole: MemberTargetRole
  ) throws(CommandFailure) -> MemberStatus {
    guard targetRole != .learner || status != .voter else {
      throw CommandFailure(
        "node \(node.number) is already a voter: omit --learner, or first run kvctl member demote "
          + "\(node.number)")
    }
    return targetRole == .learner || status == .learner ? .learner : .voter
  }

  /// Polls the cluster status until there is a reachable leader. An election may be in progress if
  /// the cluster is new or has just lost the machine being replaced.
  private func statusWithLeader(of cluster: KeyValueClient) async throws -> ClusterStatus {
    let end = ContinuousClock.now + timeout
    while true {
      let status = try await cluster.status()
      if status.nodes.contains(where: { $0.id == status.leader && $0.reachable }) { return status }
      try transaction.checkIsNotInterrupted()
      guard .now < end else {
        throw CommandFailure(
          "the cluster has no leader, so it cannot add a node: see kvctl status on a member, then "
            + "repeat the command", status: .unavailable)
      }
      try await Task.sleep(for: .milliseconds(200))
    }
  }

  private func inheritsBackups(to directory: String?) -> Bool {
    if let chosen = options.backups { return chosen != "none" }
    // A node that has lost its disk keeps its choice.
    if record != nil, configuration.original != nil, !options.isReset { return false }
    // A second node on a machine must not share the installed node's directory.
    return directory != InstalledNode.backups || configuration.isStandard
  }

  private func inherited(
    from cluster: KeyValueClient, _ status: ClusterStatus, isVoter: Bool
  ) async throws -> NodeConfigFileEditor.SettingValues {
    // An already configured node inherits no settings, so that the operator's later edits are
    // preserved.
    guard existing == nil || configuration.original == nil else { return [] }
    var shared = try await cluster.sharedSettings()
    if !inheritsBackups(to: shared[ConfigurationKey.backupTo.rawValue]) {
      shared = shared.filter { !$0.key.hasPrefix("backup.") }
    }
    return try configuration.inherited(
      from: shared, forHost: client.host, needsVIP: isVoter && !hasOwnVIP)
  }
}
