import Determinism
import Glibc
import GuardProtocol
import LinuxNetwork
internal import ProcessSupport
import UnitSupervision

/// Carries out the requests of `UnitSupervisor` with systemctl. Also keeps the systemd drop-ins and
/// the kill script up to date with the units that belong to the managed unit (its members).
final class LinuxUnitHost: UnitHost {
  private let unit: String
  private let inspector: UnitInspector
  /// The unit's name in the latest snapshot. An alias may have been removed since setup.
  private var canonicalName: String
  private var sockets: [String] = []
  private var isRequestInProgress = false
  /// Whether a reload has ended during the request, whose result may therefore predate it.
  private var hasReloaded = false
  private var job: SystemctlCommand?
  private var jobError: String?
  private var reload: SystemctlCommand?
  private var nextReload = Instant(nanoseconds: 0)
  private var lastError: String?
  private var hasLoggedKillError = false
  private var order: ShutdownOrder

  init(_ unit: String) {
    (self.unit, canonicalName, inspector) = (unit, unit, UnitInspector(unit))
    order = ShutdownOrder(unit)
  }

  /// The descriptors to poll before calling `advance`. If one is nil, call it without waiting.
  var descriptors: [Int32?] {
    (isRequestInProgress ? [(job ?? inspector.command)?.descriptor] : [])
      + (reload.map { [$0.descriptor] } ?? [])
  }

  func submit(_ request: SystemdRequest) {
    (isRequestInProgress, hasReloaded, jobError) = (true, false, nil)
    do throws(SystemError) {
      switch request {
      case .query: break
      // systemd does not start a socket whose service already runs.
      case .start:
        job = try SystemctlCommand(["start", "--no-block", "--"] + sockets + [canonicalName])
      case .stop(let names): job = try SystemctlCommand(["stop", "--no-block", "--"] + names)
      }
    } catch { jobError = error.description }
  }

  /// Continues the request in progress, and calls `complete` if it has ended.
  func advance(complete: (UnitSnapshot?) -> Void) {
    advanceReload()
    guard isRequestInProgress else { return }
    do throws(SystemError) {
      if let job, try job.result() == nil { return }
    } catch { jobError = error.description }
    job = nil
    do throws(SystemError) {
      guard let inspection = try inspector.advance() else { return }
      lastError = nil
      complete(reconcile(inspection))
    } catch {
      if lastError != error.description { log("cannot inspect \(unit): \(error)") }
      lastError = error.description
      complete(nil)
    }
    isRequestInProgress = false
  }

  func setPermit(_ isPermitted: Bool) -> String? {
    let path = SystemdUnitPaths.permit(of: unit)
    do throws(SystemError) {
      try isPermitted ? UnitFileAccess.write("", to: path) : UnitFileAccess.remove(path)
      return nil
    } catch { return error.description }
  }

  func storedPin() -> StoredUnitPin {
    let path = SystemdUnitPaths.pin(of: unit)
    do {
      return try UnitFileAccess.readBytes(path).map { .present(try PinRecord(decoding: $0[...])) }
        ?? .absent
    } catch { return .unreadable("\(path): \(error)") }
  }

  func storePin(_ record: PinRecord?) -> String? {
    let path = SystemdUnitPaths.pin(of: unit)
    do throws(SystemError) {
      if let record {
        try UnitFileAccess.write(record.bytes, to: path)
      } else {
        try UnitFileAccess.remove(path)
      }
      return nil
    } catch { return error.description }
  }

  func processes(of unit: UnitStatus) -> [Int32]? {
    guard let cgroup = unit.cgroup else { return [] }
    return try? inspector.hierarchy?.processes(in: cgroup)
  }

  func kill(_ unit: UnitStatus) {
    guard let cgroup = unit.cgroup else { return }
    do throws(SystemError) { try inspector.hierarchy?.kill(cgroup) } catch {
      // The supervisor repeats the kill until it sees that the cgroup is empty.
      if !hasLoggedKillError { log("cannot kill the processes of \(unit.name): \(error)") }
      hasLoggedKillError = true
    }
  }

  func log(_ line: String) { logLine(line) }

  private func reconcile(_ inspection: UnitInspector.Inspection) -> UnitSnapshot {
    var snapshot = inspection.snapshot
    canonicalName = snapshot.units.first?.name ?? unit
    snapshot.jobError = jobError
    sockets = snapshot.sockets
    order.update(snapshot.units.map(\.name), isActive: snapshot.units.first?.state == .active)
    snapshot.isPackageManagerRunning = Self.isPackageManagerRunning
    do throws(SystemError) {
      if let hierarchy = inspector.hierarchy {
        let path = SystemdUnitPaths.killScript(of: unit)
        let script = UnitKillScript.text(for: snapshot.units, in: hierarchy)
        if try UnitFileAccess.read(path) != script { try UnitFileAccess.write(script, to: path) }
      }
      // Change no drop-in during a daemon-reload, which could miss it yet clear the reload marker.
      if reload == nil { try UnitDropIns(unit).reconcile(restricting: inspection.restricted) }
      snapshot.needsReload = try UnitFileAccess.exists(SystemdUnitPaths.reloadMarker(of: unit))
      if snapshot.needsReload, reload == nil, BootClock.now() >= nextReload {
        reload = try SystemctlCommand(["daemon-reload"], timeout: Limits.reloadTimeout)
      }
      if let problem = inspection.permitProblem {
        snapshot.needsReload = snapshot.needsReload || hasReloaded
        if !snapshot.needsReload { snapshot.rejection = snapshot.rejection ?? problem }
      }
    } catch { snapshot.rejection = snapshot.rejection ?? error.description }
    return snapshot
  }

  private func advanceReload() {
    guard let running = reload else { return }
    do throws(SystemError) {
      guard try running.result() != nil else { return }
      try UnitFileAccess.remove(SystemdUnitPaths.reloadMarker(of: unit))
    } catch { log("cannot load the drop-ins of \(unit): \(error)") }
    (reload, hasReloaded, nextReload) = (nil, true, BootClock.now() + Limits.reloadInterval)
  }

  /// Tests the locks of dpkg and rpm without taking them. A lock that cannot be tested counts as
  /// free, because only a known upgrade justifies delaying a failover.
  private static var isPackageManagerRunning: Bool {
    ["/var/lib/dpkg/lock-frontend", "/var/lib/rpm/.rpm.lock"].contains { path in
      let file = open(path, O_RDONLY | O_CLOEXEC)
      guard file >= 0 else { return false }
      defer { close(file) }
      return lockf(file, F_TEST, 0) != 0 && (errno == EACCES || errno == EAGAIN)
    }
  }
}
