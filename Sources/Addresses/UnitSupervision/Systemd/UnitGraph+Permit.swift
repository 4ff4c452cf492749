internal import GuardProtocol

// systemctl cannot show a unit's conditions, so they are derived from the drop-ins that systemd has
// loaded. `dropIns` maps each of `dropInPaths` to its text, which is empty for a missing file.
extension UnitGraph {
  package var dropInPaths: [String] { restricted.flatMap { $0.list("DropInPaths") } }

  /// Why the unit or a member could start without the permit.
  package func permitProblem(dropIns: (String) -> String) -> String? {
    for unit in restricted {
      var problem: String? =
        "Quoin's drop-in for \(unit.name) is not in effect, so it can start on any host; "
        + "run kvctl setup --unit \(managed)"
      for path in unit.list("DropInPaths") {
        for (key, value) in Self.conditions(in: dropIns(path)) {
          if key == "ConditionPathExists", value == SystemdUnitPaths.permit(of: managed) {
            problem = nil
          } else if value.isEmpty, problem == nil {
            // An empty condition of any kind removes all earlier ones.
            problem =
              "\(path) lets \(unit.name) start on any host; delete its line \(key)=, and run "
              + "systemctl daemon-reload"
          }
        }
      }
      if let problem { return problem }
    }
    return nil
  }

  /// Describes another name under which the unit is set up. Each name has its own supervisor, which
  /// would stop what the other starts.
  package func nameConflict(dropIns: (String) -> String) -> String? {
    let paths = root.list("DropInPaths").filter(SystemdUnitPaths.isManagedUnitDropIn)
    let other = paths.flatMap { Self.conditions(in: dropIns($0)) }
      .filter { $0.value.hasPrefix(SystemdUnitPaths.directory) }
      .compactMap { $0.value.split(separator: "/").last }
      .compactMap { SystemdUnitPaths.runningUnit(ofFile: String($0)) }
      .first { $0 != managed }
    return other.map {
      "\(managed) is the same unit as \($0), which is also set up on this host; use that name, or "
        + "stop managing it (see docs/guides/UNITS.md)"
    }
  }

  private var restricted: [UnitProperties] {
    tracked.filter { $0.isLoaded && $0["Transient"] != "yes" }
  }

  private static func conditions(in text: String) -> [(key: String, value: String)] {
    var section = ""
    return text.split(whereSeparator: \.isNewline).compactMap { spaced in
      let line = String(spaced.filter { !$0.isWhitespace })
      if line.hasPrefix("[") { section = line }
      guard section == "[Unit]", line.hasPrefix("Condition"), let equals = line.firstIndex(of: "=")
      else { return nil }
      return (String(line[..<equals]), String(line[equals...].dropFirst()))
    }
  }
}
