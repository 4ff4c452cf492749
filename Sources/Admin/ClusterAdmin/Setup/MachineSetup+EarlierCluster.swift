package import AdminSupport
internal import Backups
internal import ClusterBootstrap
internal import DurableFiles
internal import Glibc
internal import KeyValueClient
internal import NetworkTypes
internal import NodeConfig
internal import RaftTypes
internal import WriteAheadLog

// Keeps a machine without data from accidentally creating a second cluster beside an earlier one.
extension MachineSetup {
  /// Throws if this setup would create a second cluster without the operator's consent. With
  /// `--founders` the node may still rejoin, so `permitFounding` withholds its permit instead.
  func checkMayCreateCluster() throws(CommandFailure) {
    if let existing, options.isReset {
      throw CommandFailure(
        "this machine is node \(existing.id), and --reset founds a cluster only on a machine "
          + "without data: omit it, or stop the service and move \(existing.data) away; nothing "
          + "was changed")
    }
    let restores =
      configuration.original?[.clusterRestore] != nil
      || options.settings.contains { $0.0 == .clusterRestore }
    if options.isReset, hasFounders, restores {
      throw CommandFailure(
        "--reset starts empty, but cluster.restore is set: delete it from \(configuration.path) "
          + "and from --set; nothing was changed", status: .usage)
    }
    guard let record, existing == nil, !hasFounders else { return }
    guard options.isReset || options.isRestore else {
      throw CommandFailure("\(record.explanation); nothing was changed")
    }
    guard options.isRestore || configuration.original?[.clusterFounders] == nil else {
      throw CommandFailure(
        "this machine has cluster.founders: repeat the command with --founders and --secret, or "
          + "delete \(configuration.path); nothing was changed", status: .usage)
    }
    // The old cluster's password would count as a foreign file in the new one's directory.
    let password = RootPassword(in: directory).file
    let aside = "\(directory)/\(ClusterCreation.asidePrefix)root-password-\(time(nil))"
    do { guard try DurableFile.move(password, to: aside) else { return } } catch {
      throw CommandFailure("cannot move \(password) aside: \(error)")
    }
    transaction.onUndo { try DurableFile.move(aside, to: password) }
    transaction.report(.move, "\(password) to \(aside)")
  }

  /// Throws if a cluster runs at this machine's VIP, dials this machine, or wrote its backups.
  /// - Parameter onlyWarns: whether the operator has chosen to go on beside running nodes.
  /// - Returns: whether such a cluster runs.
  package func checkForRunningCluster(onlyWarns: Bool) async throws(CommandFailure) -> Bool {
    try await stopWaitingNode()
    let revised = try configuration.revised(with: file(1).values + chosen)
    let vips = VIPOccupant.candidates(at: revised.vipEndpoints, clientPort: client.port)
    monitor.update(share: nil, "checking that no other cluster runs")
    defer { monitor.clear() }
    async let occupant = VIPOccupant.find(at: vips)
    let caller = try await PeerPortListener.firstConnectingPeer(
      at: peer, within: Limits.peerConnectionWindow)
    let verb = options.isRestore ? "restore" : "create"
    if let found = await occupant {
      guard onlyWarns else {
        throw CommandFailure(
          "\(found.problem). To join that cluster, "
            + found.joinAdvice(client: advertised.client, peer: advertised.peer)
            + ". To \(verb) a separate one, choose another VIP, or stop that cluster first; "
            + "nothing was changed")
      }
      monitor.warn(found.problem)
      return true
    }
    let problem: String
    if let caller {
      problem = "a node at \(caller) dials \(peer), so its cluster counts this machine as a member"
    } else if let directory = revised[.backupTo],
      let member = try await runningMember(of: directory, onlyWarns: onlyWarns)
    {
      problem = "the cluster whose backups are in \(directory) may still run: \(member)"
    } else {
      return false
    }
    guard onlyWarns else {
      throw CommandFailure(
        "\(problem). To rejoin it, restore its quorum and run kvctl setup --join. To \(verb) a "
          + "separate one, stop its nodes first, or pass --ignore-running; nothing was changed")
    }
    monitor.warn(problem)
    return true
  }

  private func runningMember(of backups: String, onlyWarns: Bool) async throws(CommandFailure)
    -> MemberLivenessSurvey.Probe?
  {
    let (newest, members): (BackupFile, [MemberEndpoints])
    do {
      guard let found = try BackupFile.all(in: backups).max(by: { $0.createdAt < $1.createdAt })
      else { return nil }
      newest = found
      members = try BackupDirectory(backups, at: nil, monitor: monitor).members(of: found.cluster)
    } catch {
      var cause = "\(error)"
      if case FileSystemError.io(_, _, let code) = error { cause = String(cString: strerror(code)) }
      let problem = "cannot read \(backups) to ask its cluster's members whether they run: \(cause)"
      guard onlyWarns else {
        throw CommandFailure(
          "\(problem). Correct that, or pass --ignore-running; nothing was changed")
      }
      monitor.warn(problem + "; the new cluster may claim their addresses")
      return nil
    }
    if members.isEmpty {
      monitor.warn("the files in \(backups) are damaged, so their cluster's members were not asked")
    }
    return await MemberLivenessSurvey(probing: members, dialer: probingDialer)
      .running { $0.number == newest.cluster.number }.first
  }

  /// Stops the node that waits for its data, which holds the ports and the directory's lock.
  func stopWaitingNode() async throws(CommandFailure) {
    guard let record, !transaction.isDryRun else { return }
    if SystemdController.isPresent {
      try await transaction.recordRunning(SystemdController.unit)
      try await SystemdController.stop()
    }
    guard try !Paths.exists(record.data + "/identity") else {
      throw CommandFailure("\(record.data) has data now; see kvctl status")
    }
    guard try NodeProcess.running(on: record.data) == nil else {
      throw CommandFailure(
        "a node waits for data in \(record.data): stop it, and repeat the command")
    }
  }

  /// Moves backups of other clusters and later recovery epochs into a subdirectory. While they are
  /// in `directory`, a node refuses to create a cluster and does not report its backups as working.
  func moveBackupsAside(in directory: String, except cluster: ClusterID?) throws(CommandFailure) {
    let aside = "\(directory)/\(ClusterCreation.asidePrefix)\(time(nil))"
    do {
      // A custom directory may be shared with running machines, so move only this node's files.
      let names = try BackupFile.all(in: directory).filter {
        ($0.cluster.number != cluster?.number || $0.cluster.epoch > cluster?.epoch ?? 0)
          && (directory == InstalledNode.backups || $0.node.number == record?.node ?? 1)
      }.map(\.name)
      guard !names.isEmpty else { return }
      guard !transaction.isDryRun else {
        return transaction.report(.move, "the old backups to \(aside)")
      }
      transaction.recordDirectory(aside)
      try DurableFile.makeDirectory(aside, mode: 0o750)
      transaction.onUndo {
        for name in names { try DurableFile.move("\(aside)/\(name)", to: "\(directory)/\(name)") }
      }
      for name in names { try DurableFile.move("\(directory)/\(name)", to: "\(aside)/\(name)") }
    } catch {
      throw CommandFailure("cannot move the old backups in \(directory) aside: \(error)")
    }
    transaction.report(.move, "the old backups to \(aside)")
    monitor.warn("the old backups are in \(aside); delete them once you no longer need them")
  }

  /// Writes the permit file that lets the node in `data` create a cluster. That happens at the
  /// first setup, and when the operator asks for a new start. Returns whether the permit is new.
  func permitFounding(in data: String, with revised: ConfigurationFile) throws(CommandFailure)
    -> Bool
  {
    let permit = MembershipRecord.permit(in: data)
    guard hasFounders, existing == nil, try !Paths.exists(permit) else { return false }
    let restore = revised[.clusterRestore] ?? ""
    let isNewRestore = !restore.isEmpty && restore != record?.restore
    guard record == nil || options.isReset || isNewRestore || hasReplacedFounder else {
      return false
    }
    transaction.report(.write, permit)
    guard !transaction.isDryRun else { return true }
    transaction.recordDirectory(data)
    transaction.onUndo { try DurableFile.remove(permit) }
    try MembershipRecord.permitFounding(in: data)
    return true
  }
}
