package import AdminSupport
package import ClientProtocol
internal import ClusterBootstrap
internal import ClusterHealth
internal import Glibc
internal import NetworkTypes
package import NodeConfig
internal import PosixStorage
internal import RaftTypes
internal import SystemPackage

extension MachineSetup {
  /// Writes the configuration and starts the service. A running node restarts in its turn.
  /// - Parameters:
  ///   - inherited: settings of the cluster, which the operator's options override.
  ///   - secret: the files to copy to the directory `cluster.secret`.
  ///   - joined: the status of the cluster that this machine joins.
  package func start(
    _ id: UInt64, inherited: [(key: ConfigurationKey, value: String)] = [],
    secret: [(name: String, text: String)] = [], isNewCluster: Bool = false,
    joining joined: ClusterStatus? = nil
  ) async throws(CommandFailure) {
    if isNewCluster || existing != nil && configuration.original != nil {
      await warnOfVIPConflicts()
    }
    try transaction.checkIsNotInterrupted()
    let others = inherited.filter { value in !chosen.contains { $0.key == value.key } }
    let revised = try configuration.revised(with: file(id).values + chosen + others)
    let directories = [directory] + (revised[.backupTo].map { [$0] } ?? [])
    let data = "\(directory)/n\(id)"
    let isWaiting = hasFounders ? try NodeProcess.running(on: data) != nil : false
    let isNew = existing == nil && !isWaiting
    var restarts = isNew || revised.text != configuration.original?.text
    if restarts { try await checkSettings() }
    let plan = SystemdController.isPresent ? try hosting.plan(for: revised) : nil
    restarts = restarts || plan?.newOptions != nil
    let turn = restarts && plan != nil ? try await takeTurn() : nil
    if plan != nil { try await transaction.recordRunning(SystemdController.unit) }
    for path in directories { try prepare(path) }
    if isNew { transaction.report(.create, "node \(id) in \(data)") }
    if isNew, !isNewCluster, !hasFounders { transaction.recordNewNode(in: data) }
    if isNew, let joined { try CopyMark.set(joined.isCopy, in: data) }
    // Default backups from an earlier cluster may remain, because purging the package keeps them.
    let isFresh = isNewCluster && !options.isRestore && revised[.backupTo] == InstalledNode.backups
    if let backups = revised[.backupTo], options.isReset || isFresh, existing == nil {
      try moveBackupsAside(in: backups, except: joined?.cluster)
    }
    if let backups = revised[.backupTo], isNewCluster, Self.isEmpty(backups) {
      // On rollback, delete this cluster's backups, so that they are not mistaken for those of the
      // next cluster created here.
      transaction.onUndo { try DirectoryRemoval.empty(backups) { $0 != "lost+found" } }
    }
    if try permitFounding(in: data, with: revised) { restarts = true }
    for (name, text) in secret {
      let isChanged = try transaction.write(text, to: "\(secretDirectory)/\(name)", isSecret: true)
      // Only a node without data takes its certificates from the secret.
      restarts = restarts || isChanged && existing == nil
    }
    try configuration.write(revised, in: transaction)
    try writeRecord(of: revised)
    guard let plan else {
      guard !transaction.isDryRun else { return }
      return monitor.warn(
        "systemd is not running: \(!isNew && restarts ? "restart" : "start") the node "
          + "manually with: kvnode --config \(configuration.path)")
    }
    try await SystemdController.allow(data: directory, backups: revised[.backupTo], in: transaction)
    var isGuardRestarted = false
    try await hosting.apply(plan) {
      guard isGuardRestarted else { return }
      try await SystemdController.control("try-restart", SystemdController.guardUnit)
    }
    // Preparing the host has taken time, in which another node may have failed.
    if let turn { try await wait(for: turn) }
    isGuardRestarted = plan.newOptions != nil
    try await startService(restarting: restarts, withGuard: isGuardRestarted)
    guard let obstacle = await turn?.giveBack() else { return }
    transaction.isCommitted = true
    throw CommandFailure(
      "the node has restarted, but has not recovered: \(obstacle); see kvctl status")
  }

  private func writeRecord(of file: ConfigurationFile) throws(CommandFailure) {
    guard let new = MembershipRecord(of: file), new != record else { return }
    let path = MembershipRecord.path(beside: configuration.path)
    try transaction.write(new.text, to: path)
    // The node's user must be able to read it, whatever the umask.
    if !transaction.isDryRun { chmod(path, 0o644) }
  }

  /// Waits for the restart lock. Errors are rethrown with the status `.failed`, because setup
  /// reserves `.negative` for a dry run that finds changes.
  private func wait(for turn: RestartTurn) async throws(CommandFailure) {
    do {
      try await turn.take(within: options.turnWait, otherwise: options.isForced ? .force : .fail)
    } catch {
      throw CommandFailure(error.message + "; nothing was changed")
    }
  }

  private func takeTurn() async throws(CommandFailure) -> RestartTurn? {
    guard existing != nil, !transaction.isDryRun,
      let turn = try await RestartTurn.ofInstalledNode(monitor: monitor)
    else { return nil }
    do throws(CommandFailure) {
      try await wait(for: turn)
      guard
        try NodeConfigFileEditor(at: configuration.path).original?.text
          == configuration.original?.text
      else {
        throw CommandFailure("\(configuration.path) has changed meanwhile; repeat the command")
      }
    } catch {
      await turn.giveBack()
      throw error
    }
    transaction.onUndo { await turn.giveBack() }
    return turn
  }

  /// Validates the `--set` values with `kvnode --check-config` before the running node is stopped.
  private func checkSettings() async throws(CommandFailure) {
    guard existing != nil, configuration.original != nil, !options.settings.isEmpty else { return }
    let output = try await ProgramOutput(
      [options.nodeProgram, "--config", configuration.path, "--check-config"]
        + chosen.flatMap { [$0.key.flag, $0.value] }, timeout: Limits.reportTimeout)
    let lines = output.lines.filter { $0.hasPrefix("kvnode: ") }.map { String($0.dropFirst(8)) }
    guard output.succeeded else {
      throw CommandFailure("\(lines.last ?? output.text); nothing was changed", status: .usage)
    }
    for line in lines { monitor.warn("warning: \(line)") }
  }

  private func startService(restarting: Bool, withGuard: Bool) async throws(CommandFailure) {
    try transaction.checkIsNotInterrupted()
    // Record both systemd units for rollback, because starting kvnode's unit also starts
    // vipguard's.
    for unit in [SystemdController.guardUnit, SystemdController.unit] {
      try await transaction.recordStopped(unit)
    }
    if restarting, try await SystemdController.state(of: SystemdController.unit) != .inactive {
      transaction.report(.restart, SystemdController.unit)
    }
    try await transaction.enable(SystemdController.unit)
    guard !transaction.isDryRun else { return }
    if restarting {
      transaction.onUndo { try await SystemdController.stop() }
      try await SystemdController.stop()
    }
    // Restart vipguard only after kvnode has stopped, which needs it to hand over its addresses.
    if withGuard { try await SystemdController.control("try-restart", SystemdController.guardUnit) }
    try await SystemdController.start(monitor: monitor)
    // The other founders may already count on this node.
    if hasFounders { transaction.isCommitted = true }
    try transaction.checkIsNotInterrupted()
  }

  /// Warns if another host uses a new VIP. This is not an error, because the cluster may be about
  /// to replace that host. A brief probe suffices: vipguard probes again before claiming the VIP.
  private func warnOfVIPConflicts() async {
    let listed = chosen.first { $0.key == .vipAddress }?.value
    guard SystemdController.isPresent, let listed else { return }
    let known = configuration.original?.vipEndpoints.map(\.host) ?? []
    for address in listed.split(separator: ",").compactMap({ IPAddress(String($0)) })
    where !known.contains("\(address)") {
      do {
        guard let owner = try await AddressConflictProbe.owner(of: address) else { continue }
        monitor.warn(
          "the host \(owner) uses the VIP \(address); unless that is this cluster's leader, remove "
            + "the address there, or repeat kvctl setup with another --vip")
      } catch {
        monitor.warn("cannot tell whether \(address) is in use (\(error)); see kvctl vip status")
      }
    }
  }

  private static func isEmpty(_ directory: String) -> Bool {
    (try? PosixFileSystem(root: directory).list(""))?.allSatisfy { $0 == "lost+found" } == true
  }

  /// Creates the directory if needed. If the directory is empty, changes its owner to the user that
  /// kvnode runs as.
  func prepare(_ path: String) throws(CommandFailure) {
    guard !transaction.isDryRun else {
      if access(path, F_OK) != 0 { transaction.report(.prepare, path) }
      return
    }
    transaction.recordDirectory(path)
    let before = SavedFilePermissions(of: path)
    defer { if SavedFilePermissions(of: path) != before { transaction.report(.prepare, path) } }
    let parents = sequence(first: FilePath(path)) {
      $0.components.count > 1 ? $0.removingLastComponent() : nil
    }
    let newParents = parents.dropFirst().map(\.string).filter { access($0, F_OK) != 0 }
    do { try PosixFileSystem(root: path).makeRoot() } catch {
      throw CommandFailure("cannot create \(path): \(error)")
    }
    // Make the new parent directories traversable by the user that kvnode runs as.
    for parent in newParents { chmod(parent, 0o755) }
    guard geteuid() == 0, let user = getpwnam(SystemdController.user)?.pointee, Self.isEmpty(path)
    else { return }
    _ = chown(path, user.pw_uid, user.pw_gid)
    chmod(path, 0o750)
  }
}
