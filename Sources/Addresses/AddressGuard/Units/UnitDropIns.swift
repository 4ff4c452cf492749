import Glibc
import GuardProtocol

/// The drop-ins that extend the permit and the supervisor's `ExecStopPost=` to a unit's members.
/// They run no program of Quoin, so they also work with the vipguard of another release.
package struct UnitDropIns: Sendable {
  private static let persistent = "/etc/systemd/system"
  /// Used if /etc is read-only or full.
  private static let runtime = "/run/systemd/system"
  private static let directories = [persistent, runtime]

  private let unit: String

  package init(_ unit: String) { self.unit = unit }

  package var supervisorFile: String {
    SystemdUnitPaths.supervisor(of: unit) + "@.service.d/50-quoin.conf"
  }

  package var supervisorText: String {
    let unlessPinned = #"sh -c 'test -e "$$0" || exec "$$@"' "# + SystemdUnitPaths.pin(of: unit)
    let script = SystemdUnitPaths.killScript(of: unit)
    return """
      # Written by Quoin.
      [Unit]
      # Only keeps the unit loaded, so that systemd does not parse it again for each query.
      PropagatesReloadTo=\(unit)

      [Service]
      # For a supervisor that died or hung, unless the unit is pinned.
      ExecStopPost=
      ExecStopPost=-\(unlessPinned) rm -f \(SystemdUnitPaths.permit(of: unit))
      ExecStopPost=-\(unlessPinned) sh -c 'test ! -e "$$0" || . "$$0"' \(script)
      ExecStopPost=-\(unlessPinned) systemctl kill --quiet --signal=KILL \(unit)
      ExecStopPost=-\(unlessPinned) systemctl stop --no-block \(unit)

      """
  }

  /// The units that have a drop-in for this unit's permit, in ascending order.
  package func restrictedNames() throws(SystemError) -> [String] {
    var names: [String] = []
    for directory in Self.directories {
      for entry in try UnitFileAccess.subdirectories(of: directory) where entry.hasSuffix(".d") {
        let name = String(entry.dropLast(2))
        if try UnitFileAccess.exists(link(of: name, in: directory)) { names.append(name) }
      }
    }
    return Set(names).sorted()
  }

  /// Makes exactly these units depend on the permit. Each gets a symbolic link to the managed
  /// unit's drop-in, so that deleting that one file frees them all.
  package func restrict(_ names: [String]) throws(SystemError) {
    let present = try restrictedNames()
    for name in names where !present.contains(name) {
      let isLinked = Self.directories.contains { directory in
        mkdir("\(directory)/\(name).d", 0o755)
        return symlink(permitDropIn, link(of: name, in: directory)) == 0
      }
      guard isLinked else { throw SystemError("cannot create a drop-in for \(name)") }
    }
    for name in present where !names.contains(name) {
      for path in Self.directories.map({ link(of: name, in: $0) }) {
        guard try UnitFileAccess.exists(path) else { continue }
        try UnitFileAccess.remove(path)
        rmdir(UnitFileAccess.parent(of: path))
      }
    }
  }

  /// Repairs the drop-ins, and leaves the reload marker if that changed anything.
  func reconcile(restricting names: [String]) throws(SystemError) {
    guard try UnitFileAccess.exists(permitDropIn) else {
      throw SystemError(message: "\(permitDropIn) is missing; run kvctl setup --unit \(unit)")
    }
    // An unreadable file is rewritten, like a wrong one.
    let hasSupervisorFile = Self.directories.contains {
      (try? UnitFileAccess.read("\($0)/\(supervisorFile)")) == supervisorText
    }
    if hasSupervisorFile, try restrictedNames() == names { return }
    try UnitFileAccess.write("", to: SystemdUnitPaths.reloadMarker(of: unit))
    if !hasSupervisorFile {
      do {
        try UnitFileAccess.write(supervisorText, to: "\(Self.persistent)/\(supervisorFile)")
      } catch {
        try UnitFileAccess.write(supervisorText, to: "\(Self.runtime)/\(supervisorFile)")
      }
    }
    try restrict(names)
  }

  private var permitDropIn: String { "\(Self.persistent)/\(unit).d/50-quoin.conf" }

  private func link(of name: String, in directory: String) -> String {
    "\(directory)/\(name).d/50-\(SystemdUnitPaths.supervisor(of: unit)).conf"
  }
}
