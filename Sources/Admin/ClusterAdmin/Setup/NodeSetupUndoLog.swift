package import AdminSupport
internal import Certificates
internal import ClusterBootstrap
internal import DurableFiles
internal import Glibc
internal import PosixStorage
internal import SystemPackage

/// The changes that one run of `kvctl setup` makes to a machine. Each is recorded with the action
/// that reverts it, and a failure runs those actions in reverse order. A dry run only lists them.
package final class NodeSetupUndoLog {
  /// The raw value is the past tense.
  enum Verb: String {
    case create = "created", prepare = "prepared", write = "wrote", update = "updated", set
    case remove = "removed", move = "moved", register = "registered"
    case enable = "enabled", start = "started", restart = "restarted"
  }

  package let isDryRun: Bool
  /// Whether rollback is disabled, because the cluster may already count this node toward its
  /// quorum.
  var isCommitted = false
  /// Describes a change that a rollback cannot revert. Appended to the rollback's message.
  var note: String?
  /// Descriptions of the changes made by this run, to show to the operator.
  package private(set) var changes: [String] = []
  private var undoActions: [() async throws -> Void] = []
  /// Whether setup changed anything other than directories. A successful rollback is reported only
  /// in that case.
  private var hasChanges = false
  private let monitor: any ProgressMonitor

  private init(_ monitor: any ProgressMonitor, isDryRun: Bool) {
    (self.monitor, self.isDryRun) = (monitor, isDryRun)
  }

  /// Runs `body`. If it throws, undoes what it has recorded and reports the outcome.
  package static func run<Value>(
    monitor: any ProgressMonitor, isDryRun: Bool = false,
    _ body: (NodeSetupUndoLog) async throws -> Value
  ) async throws -> Value {
    let transaction = NodeSetupUndoLog(monitor, isDryRun: isDryRun)
    // Break the retain cycle between the undo actions and the transaction.
    defer { transaction.undoActions = [] }
    do { return try await body(transaction) } catch {
      guard let outcome = await transaction.rollBack() else { throw error }
      guard let failure = error as? CommandFailure else {
        monitor.warn(outcome)
        throw error
      }
      let cause = failure.message.replacing("; nothing was changed", with: "")
      throw CommandFailure("\(cause); \(outcome)", status: failure.status, cause: failure.cause)
    }
  }

  /// Runs the undo actions in reverse order, unless the transaction is committed.
  /// - Returns: A description of the machine's resulting state, or nil if there is nothing to
  ///   report.
  private func rollBack() async -> String? {
    guard !isDryRun else { return nil }
    guard !isCommitted else { return hasChanges ? "this machine's setup was kept" : nil }
    var failures: [String] = []
    for action in undoActions.reversed() {
      do { try await action() } catch { failures.append("\(error)") }
    }
    guard hasChanges || !failures.isEmpty else { return nil }
    let outcome =
      failures.isEmpty
      ? "the setup was undone"
      : "some changes could not be reverted: " + failures.joined(separator: "; ")
    return note.map { "\(outcome); \($0)" } ?? outcome
  }

  func checkIsNotInterrupted() throws(CommandFailure) {
    if monitor.isInterrupted { throw CommandFailure("interrupted") }
  }

  func onUndo(_ action: @escaping () async throws -> Void) {
    hasChanges = true
    undoActions.append(action)
  }

  func report(_ verb: Verb, _ object: String) {
    changes.append("\(isDryRun ? "\(verb)" : verb.rawValue) \(object)")
  }

  // MARK: Files

  /// Writes a file unless it has this text, and creates its directory if that is missing.
  /// - Parameter isSecret: Whether only the node's user may read the file.
  /// - Returns: Whether the text is new.
  @discardableResult
  func write(_ text: String, to path: String, isSecret: Bool = false) throws(CommandFailure) -> Bool
  {
    guard (try? TextFileReader.contents(of: path)) != text else { return false }
    report(.write, path)
    guard !isDryRun else { return true }
    let directory = try Paths.absolute(path + "/..")
    recordDirectory(directory)
    do { try DurableFile.makeDirectory(directory, mode: 0o755) } catch {
      throw CommandFailure(error.description)
    }
    try recordFile(path)
    guard isSecret else {
      try ClusterCreation.write(text, to: path)
      return true
    }
    chmod(directory, 0o755)
    do { try SecretFile.write(text, to: path, isSecret: true) } catch {
      throw CommandFailure("\(error)")
    }
    if let user = getpwnam(SystemdController.user)?.pointee, geteuid() == 0 {
      _ = lchown(path, user.pw_uid, user.pw_gid)
    }
    return true
  }

  func remove(_ path: String) throws(CommandFailure) {
    report(.remove, path)
    guard !isDryRun else { return }
    try recordFile(path)
    do { try DurableFile.remove(path) } catch { throw CommandFailure(error.description) }
  }

  /// Records a file's state for rollback. Call before writing or removing the file.
  private func recordFile(_ path: String) throws(CommandFailure) {
    guard let permissions = SavedFilePermissions(of: path) else {
      return onUndo { if access(path, F_OK) == 0 { try DurableFile.remove(path) } }
    }
    let text = try TextFileReader.contents(of: path)
    onUndo {
      if (try? TextFileReader.contents(of: path)) != text {
        try ClusterCreation.write(text, to: path)
      }
      try permissions.restore(to: path)
    }
  }

  /// Records a directory's state for rollback. Call this before creating, removing or changing the
  /// owner of the directory or one of its parents. A rollback removes a newly created directory
  /// only if it is empty.
  func recordDirectory(_ path: String) {
    if let permissions = SavedFilePermissions(of: path) {
      undoActions.append {
        mkdir(path, 0o700)
        try permissions.restore(to: path)
      }
    } else if !FilePath(path).components.isEmpty {
      recordDirectory(FilePath(path).removingLastComponent().string)
      undoActions.append { _ = rmdir(path) }
    }
  }

  /// Registers a rollback action that deletes the contents of the node directory at `path`. Call
  /// this before starting a new node there. The rollback keeps the certificates, because the join
  /// token that provided them works only once.
  func recordNewNode(in path: String) {
    recordDirectory(path)
    undoActions.append { try Self.emptyNode(path, keeping: CertificateDirectory.name) }
  }

  /// Deletes the contents of a node's directory. Throws if a node is still running there, which can
  /// happen if the node failed to stop or is not managed by systemd.
  static func emptyNode(_ path: String, keeping kept: String? = nil) throws(CommandFailure) {
    guard access(path, F_OK) == 0 else { return }
    let lock: DirectoryLock
    do { lock = try DirectoryLock(directory: path) } catch {
      throw CommandFailure("\(error): stop it, and empty \(path)")
    }
    defer { withExtendedLifetime(lock) {} }
    try DirectoryRemoval.empty(path) { $0 != kept && $0 != "lost+found" }
  }

  // MARK: systemd units

  /// If the systemd unit is running now, registers a rollback action that starts it. Call this
  /// before a change that may stop the unit.
  func recordRunning(_ unit: String) async throws(CommandFailure) {
    switch try await SystemdController.state(of: unit) {
    case .active: onUndo { try await SystemdController.control("start", unit) }
    case .activating: onUndo { try await SystemdController.control("start", "--no-block", unit) }
    case .inactive: break
    }
  }

  /// If the systemd unit is stopped now, registers a rollback action that stops it. Call this
  /// before starting the unit.
  func recordStopped(_ unit: String) async throws(CommandFailure) {
    guard try await SystemdController.state(of: unit) == .inactive else { return }
    report(.start, unit)
    onUndo {
      try await SystemdController.control("stop", unit)
      // Ignore errors: `reset-failed` fails if systemd has already unloaded the unit, and then
      // there is no failed state to clear.
      try? await SystemdController.control("reset-failed", unit)
    }
  }

  /// Enables the unit to start at boot.
  func enable(_ unit: String) async throws(CommandFailure) {
    let wasEnabled = try await SystemdController.isEnabled(unit)
    try await control("enable", unit)
    guard !wasEnabled else { return }
    onUndo { try await SystemdController.control("disable", unit) }
    report(.enable, unit)
  }

  /// Runs `change`, which edits systemd unit files, followed by `systemctl daemon-reload`. A
  /// rollback reloads again.
  func changeUnitFiles(_ change: () throws(CommandFailure) -> Void) async throws(CommandFailure) {
    onUndo { try await SystemdController.control("daemon-reload") }
    try change()
    try await control("daemon-reload")
  }

  /// Runs systemctl, unless this is a dry run.
  func control(_ arguments: String...) async throws(CommandFailure) {
    if !isDryRun { try await SystemdController.control(arguments) }
  }
}
