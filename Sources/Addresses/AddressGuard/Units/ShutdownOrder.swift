import GuardProtocol

/// Keeps systemd from stopping a managed unit in a reboot before kvnode has handed it over.
///
/// systemd stops a transient unit first, whose stop lasts until the supervisor has removed the
/// permit. Ordering the managed unit before kvnode instead would make kvnode wait for the unit's
/// dependencies at boot, and would be a cycle if the unit is ordered after kvnode.
struct ShutdownOrder {
  private let unit: String
  private var command: SystemctlCommand?
  private var hasTried = false

  init(_ unit: String) { self.unit = unit }

  /// Creates the transient unit once the managed one runs. It then lasts until the shutdown.
  mutating func update(_ names: [String], isActive: Bool) {
    do throws(SystemError) {
      if try command?.result() != nil { command = nil }
      guard isActive, !exchange(&hasTried, with: true) else { return }
      let (permit, pin) = (SystemdUnitPaths.permit(of: unit), SystemdUnitPaths.pin(of: unit))
      // Without semicolons: systemd 252 saves them with a backslash, which a reload then keeps.
      let wait = "while (test -e \(permit) -a ! -e \(pin)) do (sleep 0.05) done"
      let properties = [
        "Description=Quoin: delays the stop of \(unit) in a reboot",
        "After=\(names.joined(separator: " "))",
        "ExecStop=/bin/sh -c '\(wait)'",
        "TimeoutStopSec=\(Limits.shutdownDelaySeconds)",
      ]
      let options = ["--quiet", "--no-block", "--collect", "--remain-after-exit"]
      command = try SystemctlCommand(
        options + properties.map { "--property=\($0)" }
          + ["--unit=\(SystemdUnitPaths.supervisor(of: unit))-order.service", "true"],
        program: "systemd-run")
    } catch {
      command = nil
      // An earlier supervisor has created it.
      guard !error.description.contains(" already ") else { return }
      logLine("a reboot may stop \(unit) before its handover: \(error)")
    }
  }
}
