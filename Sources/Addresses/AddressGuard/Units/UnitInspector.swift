package import UnitSupervision

/// Queries systemd for a unit and its members. It remembers their names, so that an inspection
/// usually takes one run of systemctl.
package final class UnitInspector {
  package struct Inspection {
    package var snapshot: UnitSnapshot
    package let restricted: UnitDropIns.Restricted
    /// See `UnitGraph.permitProblem`. It is expected until systemd has loaded new drop-ins.
    package let permitProblem: String?
  }

  private(set) var hierarchy: CgroupHierarchy?
  private(set) var command: SystemctlCommand?
  private let unit: String
  private var names: [String] = []
  private var known = UnitDropIns.Restricted()
  private var hasSearchedAliases = false
  private var rounds = 0
  /// The inspected units, kept while `systemctl list-jobs` is still running.
  private var graph: UnitGraph?
  /// The error for a main process that left the unit's cgroup. Kept after the unit stops, because
  /// the process would leave again on the next start.
  private var escape: String?

  package init(_ unit: String) { self.unit = unit }

  /// Starts or continues an inspection without blocking. Returns nil until it is complete.
  package func advance() throws(SystemError) -> Inspection? {
    guard let running = command.take() else {
      (rounds, graph) = (0, nil)
      if hierarchy == nil { hierarchy = try CgroupHierarchy.find() }
      if names.isEmpty {
        // systemd forgets an inactive member that no loaded unit refers to. The drop-ins do not.
        known = try UnitDropIns(unit).restricted()
        setNames([])
      }
      command = try SystemctlCommand(UnitGraph.query(names))
      return nil
    }
    guard let output = try running.result() else {
      command = running
      return nil
    }
    if let graph { return try finish(graph, jobs: output) }
    rounds += 1
    guard rounds <= Limits.inspectionRounds,
      let found = UnitGraph(
        names: names, output: output, former: known.members, canonical: known.canonical)
    else { throw SystemError(message: "systemctl show did not describe \(unit) and its members") }
    if found.isUnresolved, known.canonical.isEmpty, !hasSearchedAliases {
      // Resolve the alias only if exactly one unit file declares it; otherwise it is ambiguous.
      let declaring = try UnitAliases.units(declaring: unit)
      if declaring.count == 1 { known.canonical = declaring }
      hasSearchedAliases = true
    }
    let shown = names
    setNames(found.requiredNames)
    if !names.allSatisfy(shown.contains) {
      command = try SystemctlCommand(UnitGraph.query(names))
    } else if found.hasJobs {
      graph = found
      command = try SystemctlCommand(["list-jobs", "--full", "--no-legend"])
    } else {
      return try finish(found, jobs: "")
    }
    return nil
  }

  private func setNames(_ required: [String]) {
    var seen: Set = [unit]
    let others = (known.canonical + required + known.members).filter { seen.insert($0).inserted }
    names = [unit] + others.prefix(UnitSupervision.Limits.units)
  }

  private func finish(_ graph: UnitGraph, jobs: String) throws(SystemError) -> Inspection {
    known = UnitDropIns.Restricted(canonical: graph.canonicalNames, members: graph.restrictedNames)
    var texts: [String: String] = [:]
    for path in Set(graph.dropInPaths) { texts[path] = try UnitFileAccess.read(path) }
    var snapshot = graph.snapshot(jobs: jobs, cgroupRoot: hierarchy?.root ?? "")
    for (index, status) in snapshot.units.enumerated() where status.state == .active {
      guard let main = status.mainProcess, let own = status.cgroup,
        let other = try CgroupHierarchy.cgroups(of: main).first(where: {
          $0.hasSuffix(".scope") && !$0.hasSuffix("/init.scope") && !$0.hasPrefix(own)
        })
      else { continue }
      snapshot.units[index].mainProcess = nil
      escape =
        "the main process of \(status.name) moves to \(other), where it cannot be tracked; "
        + "use User= instead of su or PAMName=, then restart quoin-kvnode"
    }
    snapshot.rejection = snapshot.rejection ?? escape ?? graph.nameConflict { texts[$0] ?? "" }
    if hierarchy == nil {
      snapshot.rejection =
        "the processes of \(unit) cannot be tracked; mount systemd's cgroups at /sys/fs/cgroup"
    }
    return Inspection(
      snapshot: snapshot, restricted: known, permitProblem: graph.permitProblem { texts[$0] ?? "" })
  }
}
