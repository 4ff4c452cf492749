internal import AddressGuard
internal import AdminSupport
internal import Glibc
internal import GuardProtocol
internal import UnitSupervision

/// Writes the systemd files that let the cluster run a unit on this host.
struct ManagedUnitSetup {
  /// The path of vipguard.
  let program: String
  let allowsMounts: Bool
  let transaction: NodeSetupUndoLog

  private static let systemd = "/etc/systemd/system"
  private static let notice = ServiceAddressHostSetup.notice

  static func isAllowed(_ unit: String) -> Bool {
    access("\(systemd)/\(SystemdUnitPaths.supervisor(of: unit)).socket", F_OK) == 0
  }

  /// Throws if the cluster cannot manage one of `units`, and otherwise returns warnings. A mount
  /// among a unit's members is an error for a new unit, but only a warning for one already set up.
  func check(_ units: [String]) async throws(CommandFailure) -> [String] {
    var warnings: [String] = []
    for unit in units {
      let snapshot = try await inspect(unit).snapshot
      let risk = allowsMounts ? nil : snapshot.warning.map { "this host \($0)" }
      if let rejection = snapshot.rejection
        ?? (Self.isAllowed(unit) ? nil : snapshot.obstacle ?? risk)
      {
        throw CommandFailure("--unit \(unit): \(rejection); nothing was changed", status: .usage)
      }
      if let risk { warnings.append(risk) }
    }
    return warnings
  }

  func allow(_ unit: String) async throws(CommandFailure) {
    let holder = SystemdUnitPaths.supervisor(of: unit)
    let permit = SystemdUnitPaths.permit(of: unit)
    var files = [
      "\(holder).socket": """
      [Unit]
      Description=Quoin: lets the cluster run \(unit)

      [Socket]
      ListenSequentialPacket=\(SystemdUnitPaths.path(of: unit))
      SocketUser=\(SystemdController.user)
      SocketMode=0600
      Accept=yes
      MaxConnections=1

      [Install]
      WantedBy=sockets.target
      """,
      "\(holder)@.service": """
      [Unit]
      Description=Quoin: runs \(unit) while this host holds its address
      Before=\(SystemdController.unit)
      CollectMode=inactive-or-failed

      [Service]
      ExecStart=\(program) --hold \(unit)
      StandardInput=socket
      StandardOutput=journal
      WatchdogSec=1s
      WatchdogSignal=SIGKILL
      Nice=-20
      OOMScoreAdjust=-900
      # For a supervisor that died or hung. A drop-in extends this to the unit's members.
      ExecStopPost=-rm -f \(permit)
      ExecStopPost=-systemctl kill --quiet --signal=KILL \(unit)
      ExecStopPost=-systemctl stop --no-block \(unit)
      """,
      "\(unit).d/\(SystemdUnitPaths.permitDropIn)":
        "[Unit]\nConditionPathExists=\(permit)\nStartLimitIntervalSec=0",
    ]
    if allowsMounts {
      files["\(unit).d/\(SystemdUnitPaths.mountsDropIn)"] =
        "# Root accepts mounts that stop with this unit."
    }
    try await install(files, for: unit)
    let installed = try await inspect(unit)
    if let problem = installed.snapshot.rejection ?? installed.permitProblem, !transaction.isDryRun
    {
      throw CommandFailure("--unit \(unit): \(problem)", status: .usage)
    }
    let socket = "\(holder).socket"
    try await transaction.enable(socket)
    guard try await SystemdController.state(of: socket) == .inactive else { return }
    transaction.onUndo {
      try await SystemdController.control("stop", socket, "\(holder)@*.service")
      unlink(SystemdUnitPaths.path(of: unit))
    }
    try await transaction.control("start", socket)
    transaction.report(.start, socket)
  }

  /// Writes the unit files and drop-ins. The supervisor also updates the drop-ins, but it runs only
  /// once the unit is assigned to a service address.
  private func install(_ files: [String: String], for unit: String) async throws(CommandFailure) {
    let inspection = try await inspect(unit)
    // kvnode stops these units on taking control of them, so a rollback must start them again.
    for status in inspection.snapshot.units { try await transaction.recordRunning(status.name) }
    let dropIns = UnitDropIns(unit)
    let former: UnitDropIns.Restricted
    do throws(SystemError) { former = try dropIns.restricted() } catch {
      throw CommandFailure(error.description)
    }
    if former != inspection.restricted {
      let names = inspection.restricted.canonical + inspection.restricted.members
      transaction.report(.update, "the drop-ins of \(names.joined(separator: ", "))")
    }
    try await transaction.changeUnitFiles { () throws(CommandFailure) in
      for (name, text) in files {
        try transaction.write(Self.notice + text + "\n", to: "\(Self.systemd)/\(name)")
      }
      try transaction.write(dropIns.supervisorText, to: "\(Self.systemd)/\(dropIns.supervisorFile)")
      guard !transaction.isDryRun else { return }
      transaction.onUndo { try dropIns.restrict(former) }
      do throws(SystemError) { try dropIns.restrict(inspection.restricted) } catch {
        throw CommandFailure(error.description)
      }
    }
  }

  private func inspect(_ unit: String) async throws(CommandFailure) -> UnitInspector.Inspection {
    let inspector = UnitInspector(unit)
    while true {
      do throws(SystemError) {
        if let inspection = try inspector.advance() { return inspection }
      } catch {
        throw CommandFailure("cannot inspect \(unit): \(error)")
      }
      try? await Task.sleep(for: .milliseconds(10))
    }
  }
}
