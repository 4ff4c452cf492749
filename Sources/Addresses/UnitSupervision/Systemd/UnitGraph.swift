internal import Determinism

/// Finds the members of a managed unit in the output of systemctl.
///
/// A member stops whenever the unit or another member stops, by `PartOf=`, `BindsTo=` or
/// `PropagatesStopTo=`. A unit that only `Requires=` it is a client, and is left to systemd.
package struct UnitGraph: Sendable {
  private static let memberTypes: [Substring] = [
    "service", "socket", "timer", "path", "target", "mount", "automount", "scope",
  ]
  /// systemctl cannot show a template, so this instance of it is shown. It is never started.
  private static let sample = "@quoin-sample."

  /// The name in the address's definition, which may be an alias of `root`.
  let managed: String
  let root: UnitProperties
  /// The units that were shown, by the name in the query.
  let shown: SortedMap<String, UnitProperties>
  /// Begins with `root`.
  private(set) var members: [UnitProperties]
  /// The canonical name of the managed unit. If its alias now leads elsewhere, this also has the
  /// earlier unit, until that has ended. In ascending order.
  package let canonicalNames: [String]

  /// The arguments with which systemctl describes these units.
  package static func query(_ names: [String]) -> [String] {
    ["show", "--property=" + UnitProperties.names.joined(separator: ","), "--"]
      + names.map { name in
        guard template(of: name) == name else { return name }
        return name.prefix { $0 != "@" } + sample + name.drop { $0 != "@" }.dropFirst(2)
      }
  }

  /// Nil unless `output` describes each of `names`, of which the first is the managed unit.
  /// - Parameter former: earlier members. One that is masked or removed has lost its dependencies,
  ///   but not its processes, so it stays a member.
  /// - Parameter canonical: the earlier `canonicalNames`. `systemctl disable` removes an alias, and
  ///   systemd then reports it as inactive while the unit keeps running.
  package init?(names: [String], output: String, former: [String] = [], canonical: [String] = []) {
    let units = UnitProperties.parse(output)
    guard units.count == names.count, let first = units.first else { return nil }
    let known = zip(names, units).filter { canonical.contains($0.0) }.map(\.1)
    let root = first.isUnresolved && known.count == 1 ? known[0] : first
    let kept =
      (root.isLoaded && !Self.isTemplatePlaceholder(root.name) ? [root] : [])
      + known.filter { !root.isLoaded || !$0.hasEnded }
    canonicalNames = SortedMap(kept.map { ($0.name, true) }).keys
    (managed, self.root, members, shown) = (names[0], root, [root], SortedMap(zip(names, units)))
    for unit in kept where !isMember(unit.name) { members.append(unit) }
    var candidates = units.filter {
      Self.memberTypes.contains($0.type) && !Self.isTemplatePlaceholder($0.name)
    }
    var index = 0
    while index < members.count {
      let (name, stopped) = (members[index].name, members[index].stops)
      candidates.removeAll { $0.name == name }
      for unit in candidates where !isMember(unit.name) {
        let isLinked = stopped.contains(unit.name) || unit.stopsWith.contains(where: isMember)
        if isLinked || !unit.isLoaded && former.contains(unit.name) { members.append(unit) }
      }
      index += 1
    }
  }

  /// The units that a query must show, besides the managed unit, for the graph to be complete.
  package var requiredNames: [String] {
    let others = members.dropFirst().map(\.name)
    let names: [String] =
      others + members.flatMap(\.stops) + (shown[managed]?.stops ?? [])
      + others.compactMap(Self.template)
      + members.filter(\.isWrapper).flatMap(\.wrapped) + members.flatMap(\.needs)
      + members.flatMap(\.sockets)
    let needed = names.filter { $0 != root.name && !Self.isTemplatePlaceholder($0) }
    return SortedMap(needed.map { ($0, true) }).keys
  }

  /// The members that need a drop-in to keep them from starting without the permit, and the
  /// templates whose future instances will all be members.
  package var restrictedNames: [String] {
    let templates = shown.filter {
      Self.isTemplatePlaceholder($1.name) && $1.stopsWith.contains(where: isMember)
    }
    return
      (tracked.dropFirst().filter { $0["Transient"] != "yes" }.map(\.name)
      + templates.map(\.0)).sorted()
  }

  package var isUnresolved: Bool { root.isUnresolved }

  package var hasJobs: Bool { members.contains(where: \.hasJob) }

  /// - Parameter jobs: the output of `systemctl list-jobs`. `show` omits a job's type.
  package func snapshot(jobs: String = "", cgroupRoot: String = "") -> UnitSnapshot {
    let jobTypes: [(String, String)] = jobs.split(separator: "\n").compactMap { line in
      let fields: [Substring] = line.split(separator: " ")
      guard fields.count > 2 else { return nil }
      return (String(fields[0]), String(fields[2]))
    }
    let started = members.flatMap(\.starts)
    let units = tracked.map { unit in
      let jobType = jobTypes.first { $0.0 == unit["Job"] }?.1
      var status = unit.status(cgroupRoot: cgroupRoot, jobType: jobType, managed: managed)
      let isWrapped = root.isWrapper && !unit["PartOf"].isEmpty && unit["TriggeredBy"].isEmpty
      let isNeeded = started.contains(unit.name) || isWrapped
      status.isEssential =
        unit.name == root.name || unit.type == "service" && !unit.isBatchJob && isNeeded
      return status
    }
    var snapshot = UnitSnapshot(units: units, rejection: rejection)
    snapshot.warning = mountWarning
    snapshot.sockets = members.flatMap(\.sockets).filter {
      shown[$0]?.isLoaded == true && shown[$0]?["ActiveState"] == "failed"
    }
    snapshot.obstacle = obstacle
    return snapshot
  }

  /// Whether the unit stops with the managed unit. The configured name counts even if it is a
  /// removed alias, or `systemctl disable` would drop the units that depend on it.
  func isMember(_ name: String) -> Bool { name == managed || members.contains { $0.name == name } }

  /// Quoin's own units are never restricted or killed, whatever their dependencies say.
  var tracked: [UnitProperties] { [root] + members.dropFirst().filter { !$0.isQuoin } }

  static func isTemplatePlaceholder(_ name: String) -> Bool {
    name.drop { $0 != "@" }.hasPrefix(sample)
  }

  private static func template(of name: String) -> String? {
    guard let at = name.firstIndex(of: "@"), let dot = name.lastIndex(of: "."), at < dot else {
      return nil
    }
    return String(name[...at] + name[dot...])
  }
}
