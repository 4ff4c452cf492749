internal import ClientProtocol
internal import KeyValueClient
internal import ProcessSupport
internal import RaftTypes

extension ServiceAddressList {
  /// The output of `kvctl address ls`: a table, then a line for each node that cannot hold one of
  /// the addresses or reports a note about it.
  func lines(at now: LogTime) -> [String] {
    var table = Table([
      ("ADDRESS", .left), ("NAME", .left), ("POLICY", .left), ("HOLDER", .right), ("FOR", .right),
      ("MAY FAIL", .right), ("HEALTHY", .left),
    ])
    var notes: [String] = []
    for address in addresses {
      let problem = condition(of: address).problem
      if !problem.isEmpty { notes.append("\(address.address) \(problem)") }
      var healthy: [String] = []
      for node in nodes {
        let state = Self.state(of: node, for: address)
        if state.hasPrefix("healthy") { healthy.append("\(node.id.number)") }
        if state != "healthy" {
          notes.append("\(address.address) on node \(node.id.number): \(state)")
        }
      }
      table.add(
        Self.firstCells(of: address) + [
          address.since.map { Self.age(from: $0, to: now) } ?? "-", "\(address.toleratedFailures)",
          healthy.isEmpty ? "none" : healthy.joined(separator: ","),
        ])
    }
    return table.lines
      + (notes.isEmpty ? [] : [""] + notes.map { ControlCharacterEscaper.escape($0) })
  }

  /// The output of `kvctl address ls --wide`: one line for each address.
  var wideTable: Table {
    var table = Table([
      ("ADDRESS", .left), ("NAME", .left), ("POLICY", .left), ("HOLDER", .right), ("SINCE", .left),
      ("MAY FAIL", .right), ("NODES", .left), ("CONDITION", .left),
    ])
    for address in addresses {
      let health = nodes.map { "\($0.id.number) \(Self.state(of: $0, for: address))" }
      table.add(
        Self.firstCells(of: address) + [
          address.since?.utc ?? "", "\(address.toleratedFailures)", health.joined(separator: ", "),
          summary(of: address),
        ])
    }
    return table
  }

  /// The address's state, followed by its problem or its standbys.
  func summary(of address: Address) -> String {
    let condition = condition(of: address)
    let standbys = condition.standbys.map { "\($0.number)" }.joined(separator: ",")
    let state = condition.state.rawValue
    let parts =
      StatusPhrase.detail(ofAddressProblem: condition.problem).map { ["\(state) \($0)"] }
      ?? [state, condition.problem]
    return (parts + [standbys.isEmpty ? "" : "standby \(standbys)"])
      .filter { !$0.isEmpty }.joined(separator: "; ")
  }

  private static func firstCells(of address: Address) -> [String] {
    let holder = address.holder.map { "\($0.number)" } ?? "nobody"
    let pin = address.pin.map { $0 == .unpinning ? ", unpinning" : ", pinned" } ?? ""
    return [
      address.address, address.name, address.policy?.rawValue ?? "unknown",
      holder + (address.isMoving ? ", moving" : "") + pin
        + (address.isHeldWithoutQuorum ? ", no quorum" : ""),
    ]
  }

  private static func state(of node: Node, for address: Address) -> String {
    let health = node.health.first { $0.address == address.address }
    let note = health.map { $0.remark.isEmpty ? "" : " (\($0.explanation))" } ?? ""
    return (node.isDrained ? "drained" : health?.state?.rawValue ?? "not reported yet") + note
  }

  /// The output of `kvctl address history`.
  static func history(of addresses: [Address], isWide: Bool = false) -> Table {
    var table = Table([
      ("ADDRESS", .left), ("NODE", .right), ("FROM", .left), ("UNTIL", .left), ("FOR", .right),
      ("GAP", .right),
      ("WHY", .left), ("DOWN", .right),
    ])
    for address in addresses {
      var last: LogTime?
      for (node, from, until, reason, downtime) in address.assignments {
        let gap = (reason == .overlap ? nil : last).map {
          "\(from.milliseconds - min($0, from).milliseconds)"
        }
        table.add([
          address.address, "\(node.number)", from.utc, until?.utc ?? "now",
          until.map { age(from: from, to: $0) } ?? "current", gap ?? "", reason?.rawValue ?? "",
          downtime.map { "\($0.milliseconds)ms" } ?? "-",
        ])
        if reason != .overlap { last = until }
      }
    }
    return table.omitting([isWide ? "FOR" : "UNTIL"])
  }

  /// Formats the time from `start` to `end`, clamped at zero because they may come from different
  /// clocks.
  private static func age(from start: LogTime, to end: LogTime) -> String {
    NumberFormat.age(milliseconds: end.milliseconds - min(start, end).milliseconds)
  }
}

extension ServiceAddressList.Address {
  typealias Assignment = (
    node: NodeID, from: LogTime, until: LogTime?, reason: AssignmentReason?, downtime: Duration?
  )

  /// The past assignments, followed by the current one.
  var assignments: [Assignment] {
    let past: [Assignment] = history.map { ($0.node, $0.from, $0.until, $0.reason, $0.downtime) }
    guard let holder, let since else { return past }
    return past + [(holder, since, nil, reason, downtime)]
  }
}
