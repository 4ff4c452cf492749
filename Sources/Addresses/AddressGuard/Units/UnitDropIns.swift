import Glibc
import GuardProtocol

/// The systemd drop-ins that apply the permit (the file without which a managed unit cannot start)
/// and the supervisor's `ExecStopPost=` to the unit's canonical name and its member units. They run
/// no program of Quoin, so they also work with the vipguard of another release.
package struct UnitDropIns: Sendable {
  /// The units that depend on the permit, each list in ascending order.
  package struct Restricted: Equatable, Sendable {
    /// See `UnitGraph.canonicalNames`.
    package var canonical: [String] = []
    /// See `UnitGraph.restrictedNames`.
    package var members: [String] = []
  }

  private let unit: String
  private let persistent: String
  /// Used if /etc is read-only or full.
  private let runtime: String
  private var directories: [String] { [persistent, runtime] }

  /// - Parameter root: a directory that stands in for `/`.
  package init(_ unit: String, root: String = "") {
    self.unit = unit
    (persistent, runtime) = (root + "/etc/systemd/system", root + "/run/systemd/system")
  }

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

  /// The units that have a link to this unit's permit.
  package func restricted() throws(SystemError) -> Restricted {
    // Without the permit drop-in, canonical-name links are left over, perhaps from another unit.
    let isSetUp = try UnitFileAccess.exists(permitDropIn)
    return Restricted(
      canonical: isSetUp ? try names(having: canonicalLink) : [],
      members: try names(having: memberLink))
  }

  /// Makes exactly these units depend on the permit. Each gets a symbolic link to the managed
  /// unit's drop-in, so that deleting that one file frees them all.
  /// - Parameter willChange: called before each change.
  package func restrict(
    _ units: Restricted, willChange: () throws(SystemError) -> Void = {}
  ) throws(SystemError) {
    // Release 0.3.0 finds members by `memberLink`, but other drop-ins can sort after that name.
    let links = [
      (canonicalLink, units.canonical), (memberLink, units.members),
      ("zzzz-\(SystemdUnitPaths.supervisor(of: unit)).conf", units.members),
    ]
    for (file, wanted) in links {
      let present = try names(having: file)
      if present != wanted { try willChange() }
      for name in wanted where !present.contains(name) {
        let isLinked = dropInDirectories(of: name).contains { directory in
          mkdir(directory, 0o755)
          return symlink(permitDropIn, "\(directory)/\(file)") == 0
        }
        guard isLinked else { throw SystemError("cannot create a drop-in for \(name)") }
      }
      for directory in present.filter({ !wanted.contains($0) }).flatMap(dropInDirectories) {
        guard try UnitFileAccess.exists("\(directory)/\(file)") else { continue }
        try UnitFileAccess.remove("\(directory)/\(file)")
        rmdir(directory)
      }
    }
  }

  /// Repairs the drop-ins, and leaves the reload marker if that changed anything.
  func reconcile(restricting units: Restricted) throws(SystemError) {
    func markForReload() throws(SystemError) {
      try UnitFileAccess.write("", to: SystemdUnitPaths.reloadMarker(of: unit))
    }
    guard try UnitFileAccess.exists(permitDropIn) else {
      throw SystemError(message: "\(permitDropIn) is missing; run kvctl setup --unit \(unit)")
    }
    // An unreadable file is rewritten, like a wrong one.
    let hasSupervisorFile = directories.contains {
      (try? UnitFileAccess.read("\($0)/\(supervisorFile)")) == supervisorText
    }
    if !hasSupervisorFile {
      try markForReload()
      do {
        try UnitFileAccess.write(supervisorText, to: "\(persistent)/\(supervisorFile)")
      } catch {
        try UnitFileAccess.write(supervisorText, to: "\(runtime)/\(supervisorFile)")
      }
    }
    try restrict(units, willChange: markForReload)
  }

  private var permitDropIn: String { "\(persistent)/\(unit).d/\(SystemdUnitPaths.permitDropIn)" }
  private var memberLink: String { "50-\(SystemdUnitPaths.supervisor(of: unit)).conf" }
  private var canonicalLink: String {
    SystemdUnitPaths.canonicalLinkPrefix + SystemdUnitPaths.supervisor(of: unit) + ".conf"
  }

  /// Omits a directory that is a symbolic link, because a file there would name two units.
  private func dropInDirectories(of name: String) -> [String] {
    directories.map { "\($0)/\(name).d" }.filter { path in
      var status = stat()
      return lstat(path, &status) != 0 || status.st_mode & S_IFMT != S_IFLNK
    }
  }

  private func names(having file: String) throws(SystemError) -> [String] {
    var names: Set<String> = []
    for directory in directories {
      for entry in try UnitFileAccess.subdirectories(of: directory) where entry.hasSuffix(".d") {
        let (name, path) = (String(entry.dropLast(2)), "\(directory)/\(entry)")
        if try UnitFileAccess.exists("\(path)/\(file)"), dropInDirectories(of: name).contains(path)
        {
          names.insert(name)
        }
      }
    }
    return names.sorted()
  }
}
