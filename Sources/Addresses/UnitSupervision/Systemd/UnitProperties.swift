internal import Determinism

/// One unit in the output of `systemctl show`.
struct UnitProperties: Sendable {
  static let names = [
    "Id", "LoadState", "ActiveState", "SubState", "Job", "InvocationID", "MainPID", "NRestarts",
    "Type", "RemainAfterExit", "TimeoutStartUSec", "ExecStart", "ControlGroup", "Slice",
    "Transient", "RefuseManualStart", "RefuseManualStop", "ConsistsOf", "PartOf", "BoundBy",
    "BindsTo", "PropagatesStopTo", "StopPropagatedFrom", "Wants", "Requires", "Upholds", "After",
    "TriggeredBy", "Names", "DropInPaths", "Requisite",
  ]

  private var values = SortedMap<String, String>()
  /// The words of each `ExecStart=`.
  private(set) var commands: [[String]] = []

  static func parse(_ output: String) -> [UnitProperties] {
    var units: [UnitProperties] = []
    var unit = UnitProperties()
    for line in (output + "\n").utf8.split(separator: 0x0a, omittingEmptySubsequences: false) {
      // A command can contain empty lines, but systemd prints commands before the ID.
      if line.isEmpty, !unit.name.isEmpty {
        units.append(unit)
        unit = UnitProperties()
      }
      guard let equals = line.firstIndex(of: UInt8(ascii: "=")) else { continue }
      let key = String(decoding: line[..<equals], as: UTF8.self)
      let value = String(decoding: line[equals...].dropFirst(), as: UTF8.self)
      if key == "ExecStart" {
        let words = value.split(separator: " ").drop { !$0.hasPrefix("argv[]=") }
        let command = words.prefix { !$0.hasPrefix("ignore_errors=") }
        unit.commands.append(command.map { String($0.hasPrefix("argv[]=") ? $0.dropFirst(7) : $0) })
      } else if names.contains(key) {
        unit.values[key] = value
      }
    }
    return units
  }

  subscript(key: String) -> String { values[key] ?? "" }

  /// The canonical name, even if the query used an alias.
  var name: String { self["Id"] }
  var type: Substring { name.split(separator: ".").last ?? "" }
  var isLoaded: Bool { self["LoadState"] == "loaded" }
  /// Whether systemd cannot find the unit, as when an alias is removed or leads to a masked unit.
  var isUnresolved: Bool { ["not-found", "error"].contains(self["LoadState"]) }
  /// The unit is down, and no process has outlived it. systemd keeps a populated cgroup on record
  /// even after the unit's file is gone.
  var hasEnded: Bool { UnitStatus(name, state).isDown && !hasJob && self["ControlGroup"].isEmpty }
  var isOneshot: Bool { self["Type"] == "oneshot" }
  /// The unit becomes inactive as soon as its commands have run.
  var isBatchJob: Bool { isOneshot && self["RemainAfterExit"] != "yes" }
  var stopsWith: [String] { units("PartOf", "BindsTo", "StopPropagatedFrom") }
  var stops: [String] { units("ConsistsOf", "BoundBy", "PropagatesStopTo") }
  var starts: [String] { units("Wants", "Requires", "BindsTo", "Upholds") }

  /// The units without which this one cannot start, apart from systemd's own.
  var needs: [String] {
    units("Requires", "Requisite", "BindsTo").filter { name in
      [".service", ".socket", ".mount"].contains(where: name.hasSuffix) && name != "-.mount"
        && !name.hasPrefix("systemd-")
    }
  }

  var sockets: [String] { units("TriggeredBy").filter { $0.hasSuffix(".socket") } }

  /// The names in dependency lists.
  func units(_ keys: String...) -> [String] { keys.flatMap(list).sorted() }

  /// The items of a list. systemctl quotes an item that has spaces or backslashes, as for a shell.
  func list(_ key: String) -> [String] {
    var (items, isQuoted, isEscaped) = ([""], false, false)
    for character in self[key] {
      if !isEscaped, character == "\"" {
        isQuoted.toggle()
      } else if !isEscaped, isQuoted, character == "\\" {
        isEscaped = true
      } else if !isQuoted, character == " " {
        items.append("")
      } else {
        items[items.count - 1].append(character)
        isEscaped = false
      }
    }
    return items.filter { !$0.isEmpty }
  }

  /// - Parameter root: the cgroup of systemd's root slice, which is not empty in some containers.
  /// - Parameter managed: the name under which the managed unit was set up.
  func status(cgroupRoot root: String, jobType: String?, managed: String) -> UnitStatus {
    var status = UnitStatus(name, state)
    // A job that ended before it was listed counts as a start, which only causes another query.
    if hasJob, jobType != "reload" { status.job = jobType == "stop" ? .stop : .start }
    status.invocation = self["InvocationID"]
    status.mainProcess = Int32(self["MainPID"]).flatMap { $0 > 0 ? $0 : nil }
    status.automaticRestarts = Int(UInt32(self["NRestarts"]) ?? 0)
    status.isOneshot = isWrapper
    status.runsToCompletion = isOneshot || type != "service"
    status.startTimeout = Self.duration(self["TimeoutStartUSec"])
    // The supervisor kills this cgroup's processes, so accept only one named after the unit.
    // A unit that is renamed while it runs stays in the cgroup of its former name.
    let actual = self["ControlGroup"]
    let isOwn = ([name, managed] + units("Names")).contains { actual.hasSuffix($0) }
    status.cgroup = isOwn ? actual : futureCgroup.map { root + $0 }
    return status
  }

  var hasJob: Bool { (UInt32(self["Job"]) ?? 0) != 0 }

  private var state: UnitStatus.State {
    if self["SubState"].hasSuffix("auto-restart") { return .awaitingRestart }
    return switch self["ActiveState"] {
    case "active", "reloading", "refreshing": .active
    case "inactive": .inactive
    case "failed": .failed
    case "activating": .activating
    default: .deactivating
    }
  }

  /// systemd reports no cgroup before a unit starts, but the unit must be killable from its first
  /// process on. `a-b.slice` lies within `a.slice` (systemd.slice(5)).
  private var futureCgroup: String? {
    guard self["Slice"].hasSuffix(".slice") else { return nil }
    let parts = self["Slice"].dropLast(6).split(separator: "-").prefix(Limits.sliceDepth)
    let slices = parts.indices.map { "/" + parts[...$0].joined(separator: "-") + ".slice" }
    return slices.joined() + "/" + name
  }

  /// Parses a time such as `1min 30s`. Nil for `infinity`, and for months.
  private static func duration(_ text: String) -> TimeSpan? {
    let scales: [(suffix: Substring, seconds: UInt64)] = [
      ("us", 0), ("ms", 0), ("s", 1), ("min", 60), ("h", 3600), ("d", 86400), ("w", 604_800),
    ]
    var seconds: UInt64 = 0
    for word in text.split(separator: " ").prefix(scales.count) {
      let suffix = word.drop { !$0.isLetter }
      guard let count = UInt16(word.prefix(while: \.isNumber)), count < 1000,
        let scale = scales.first(where: { $0.suffix == suffix })
      else { return nil }
      seconds += UInt64(count) * scale.seconds
    }
    return seconds == 0 ? nil : .seconds(seconds)
  }
}
