internal import AdminSupport
internal import Glibc
internal import GuardProtocol

/// Writes the systemd files that let the cluster run a unit on this host.
struct ManagedUnitSetup {
  /// The path of vipguard.
  let program: String
  let transaction: NodeSetupUndoLog

  private static let systemd = "/etc/systemd/system"
  private static let notice = ServiceAddressHostSetup.notice

  func check(_ units: [String]) async throws(CommandFailure) {
    for unit in units where try await !SystemdController.isInstalled(unit) {
      throw CommandFailure("--unit \(unit) is not installed; nothing was changed", status: .usage)
    }
  }

  func allow(_ unit: String) async throws(CommandFailure) {
    let holder = "quoin-hold-" + String(unit.dropLast(8).map { $0 == "@" ? "_" : $0 })
    let permit = SystemdUnitPaths.permit(of: unit)
    let files = [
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
      # For a holder that died or hung.
      ExecStopPost=-rm -f \(permit)
      ExecStopPost=-systemctl kill --quiet --signal=KILL \(unit)
      ExecStopPost=-systemctl stop --no-block \(unit)
      """,
      "\(unit).d/50-quoin.conf": "[Unit]\nConditionPathExists=\(permit)\nStartLimitIntervalSec=0",
    ]
    // Record whether the systemd unit is running, so that a rollback can restart it. kvnode will
    // stop the unit on taking control of it.
    if !unit.hasSuffix("@.service") { try await transaction.recordRunning(unit) }
    try await transaction.changeUnitFiles { () throws(CommandFailure) in
      for (name, text) in files {
        try transaction.write(Self.notice + text + "\n", to: "\(Self.systemd)/\(name)")
      }
    }
    let socket = "\(holder).socket"
    try await transaction.enable(socket)
    guard try await SystemdController.state(of: socket) == .inactive else { return }
    transaction.onUndo {
      try await SystemdController.control("stop", socket, "\(holder)@*.service")
      unlink(SystemdUnitPaths.path(of: unit))
    }
    try await SystemdController.control("start", socket)
  }
}
