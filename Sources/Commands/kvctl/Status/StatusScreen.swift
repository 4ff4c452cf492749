internal import ClientProtocol
internal import ClusterHealth
internal import ProcessSupport
internal import RaftTypes

/// The human-readable output of `kvctl status`: one screen, with overall health first.
struct StatusScreen {
  let status: ClusterStatus
  let assessment: ClusterAssessment
  /// Whether to show the columns that do not fit 80 characters.
  private let isWide: Bool

  init(status: ClusterStatus, isWide: Bool = false) {
    (self.status, self.isWide) = (status, isWide)
    assessment = ClusterAssessment(status)
  }

  var lines: [String] {
    let outages = listed(assessment.problems.filter(\.isOutage)).map {
      Terminal.styled("outage   \($0)", .red)
    }
    let warnings = listed(assessment.problems.filter { !$0.isOutage }).map {
      Terminal.styled($0, .yellow)
    }
    // Put an address outage first, because the health line covers only the quorum and may be green.
    let isAddressOutage = [.vipDown, .addressDown].contains(assessment.verdict)
    let head = isAddressOutage ? outages + [healthLine] : [healthLine] + outages
    let summary =
      [leaderLine, addressLine] + serviceLines + backupLines + learnerLines + levelLines
      + adviceLines
    return head + summary + [""]
      + nodeTable.omitting(isWide ? [] : ["TERM", "APPLIED", "KEYS", "DISK", "HASH"]).lines
      + (warnings.isEmpty ? [] : [""] + warnings)
  }

  /// Formats `problems`, with at most `Limits.maxAddressesInStatus` about service addresses. Omits
  /// a lost quorum, which the health line already shows.
  private func listed(_ problems: [ClusterAssessment.Problem]) -> [String] {
    let general = problems.filter { $0.address == nil && $0.code != .noQuorum }
    let addresses = problems.filter { $0.address != nil }
    let rest = addresses.count - Limits.maxAddressesInStatus
    return (general + addresses.prefix(Limits.maxAddressesInStatus)).map {
      ControlCharacterEscaper.escape($0.description)
    } + (rest > 0 ? ["and \(rest) more: see kvctl address ls"] : [])
  }

  /// The remedy for the worst outage. Without a leader, also that for the first address outage.
  private var adviceLines: [String] {
    guard let worst = assessment.problems.first, worst.isOutage else { return [] }
    guard status.leader == nil else { return ["next     \(worst.remedy)"] }
    let address = assessment.problems.first { $0.isOutage && $0.address != nil }
    return ["stale    without a leader, this is only what the reachable nodes last knew"]
      + [worst, address].compactMap { $0.map { "next     \($0.remedy)" } }
  }

  private var healthLine: String {
    let quorum = assessment.quorum
    let detail =
      "\(quorum.reachable) of \(quorum.voters) voters reachable, \(quorum.needed) needed"
      + laggingNote + nonVoterNote
    func outage(_ title: String) -> String { Terminal.styled(title, .red) + "   \(detail)" }
    switch assessment.verdict {
    case .notMember:
      return Terminal.styled("not a member", .red) + "   this node has not joined a cluster"
    case .superseded: return outage("superseded")
    case .noQuorum: return outage("no quorum")
    case .noLeader: return outage("no leader")
    case .cannotWrite: return outage("cannot write")
    case .writesLimited: return outage("writes limited")
    case .clientsRefused: return outage("clients refused")
    case .vipDown, .addressDown, .degraded, .healthy:
      let spare = assessment.toleratedFailures
      let tolerance = spare > 0 ? "can lose \(spare) more" : "cannot lose any more"
      return Terminal.styled(tolerance, spare > 0 ? .green : .yellow) + "   \(detail)"
    }
  }

  /// A note that some voters are lagging. It is shown if the cluster's fault tolerance is lower
  /// than expected for its number of working voters. It is omitted during joint consensus,
  /// because the membership change itself can lower the fault tolerance.
  private var laggingNote: String {
    guard assessment.quorum.hasLeaderAndQuorum,
      !status.nodes.contains(where: { $0.memberStatus == .leaving })
    else {
      return ""
    }
    let working = status.nodes.count { $0.isVoter && $0.canStore && status.isConnected($0) }
    return status.canLose < working - assessment.quorum.needed
      ? ", some are lagging" : ""
  }

  /// Lists the nodes that are not voters, each with its member status.
  private var nonVoterNote: String {
    status.nodes.filter { !$0.isVoter }.map { ", \($0.id) \(Self.label($0.memberStatus))" }.joined()
  }

  private static func label(_ status: MemberStatus) -> String {
    status == .nonMember ? "not a member" : status.rawValue
  }

  private static func role(of node: NodeStatus) -> String {
    guard node.memberStatus == .voter else { return label(node.memberStatus) }
    return node.details?.isWitness == true && node.role == .follower
      ? "witness" : node.role.rawValue
  }

  private var leaderLine: String {
    let position =
      "term \(status.term.number), revision \(NumberFormat.grouped(status.revision.number))"
    guard let leader = status.nodes.first(where: { $0.id == status.leader }) else {
      return "leader   \(Terminal.styled("none", .red))   \(position)"
    }
    return "leader   \(leader.id) at \(leader.clientAddress)   \(position)"
  }

  private var addressLine: String {
    let cluster = "   cluster \(status.cluster)"
    guard let vip = status.vip else {
      let hasWitness = status.nodes.contains { $0.details?.isWitness == true }
      return "address  none configured" + (hasWitness ? " on this node" : "")
        + " as the cluster VIP" + cluster
    }
    let absent = assessment.vip == .unknown ? "held by no reachable node" : "held by nobody"
    let holder = vip.holder.map { "held by \($0)" } ?? Terminal.styled(absent, .red)
    return "address  \(vip.address) \(holder)" + cluster
  }

  /// One line for the service addresses that work. The others are among the problems.
  private var serviceLines: [String] {
    guard let addresses = status.addresses else { return [] }
    let served = addresses.filter { $0.state == .serving }
    guard !served.isEmpty else { return [] }
    let names = served.prefix(Limits.maxAddressesInStatus).map(\.name).joined(separator: ", ")
    let more = served.count > Limits.maxAddressesInStatus ? ", ..." : ""
    return ["services \(served.count) of \(addresses.count) up: \(names)\(more)"]
  }

  /// The backup status. Empty if it is unknown because a node's version does not report it.
  private var backupLines: [String] {
    let reachable = status.nodes.filter(\.reachable)
    let backupNodes = reachable.filter { $0.makesBackups == true }.map { "\($0.id)" }
    guard backupNodes.isEmpty else { return ["backups  on " + backupNodes.joined(separator: ", ")] }
    guard reachable.allSatisfy({ $0.makesBackups != nil }) else { return [] }
    return [
      "backups  " + Terminal.styled("none", .yellow)
        + "   backup.to is not set on any reachable node"
    ]
  }

  private var learnerLines: [String] {
    let learners = status.nodes.filter { $0.memberStatus == .learner }.map { node in
      guard node.reachable else { return Terminal.styled("\(node.id) unreachable", .red) }
      guard let lag = node.details?.lagMilliseconds else { return "\(node.id) unknown" }
      let text = "\(node.id) \(lag / 1000).\(lag % 1000 / 100) s"
      return lag < 10_000 ? text : Terminal.styled(text, .red)
    }
    return learners.isEmpty ? [] : ["lag      " + learners.joined(separator: ", ")]
  }

  /// The upgrade status. Empty if the cluster is at the newest feature level. Also empty without a
  /// leader, because a restarted node may then report an outdated level.
  private var levelLines: [String] {
    guard status.leader != nil, status.level < status.newestLevel else { return [] }
    // That condition asks for the raise first, so do not invite the operator to go on rolling.
    if status.nodes.flatMap(\.conditions).contains(where: { $0.code == .levelTooLow }) { return [] }
    let outdatedNodes = status.behindNewest.map { "\($0)" }.joined(separator: ", ")
    return [
      outdatedNodes.isEmpty
        ? "upgrade  all nodes support feature level \(status.newestLevel.number); run kvctl "
          + "cluster upgrade"
        : "upgrade  in progress: \(outdatedNodes) not yet seen running the new binary"
    ]
  }

  private var nodeTable: Table {
    var table = Table([
      ("NODE", .left), ("ROLE", .left), ("CLIENTS", .left), ("PID", .right), ("TERM", .right),
      ("APPLIED", .right), ("LAG", .right), ("KEYS", .right), ("DISK", .right), ("FREE", .right),
      ("STATE", .left), ("HOST", .left), ("HASH", .left),
    ])
    let newest = status.nodes.map(\.commitIndex).max() ?? .zero
    for node in status.nodes {
      guard node.reachable else {
        let isRunning = status.cutOff.contains(node.id)
        table.add(
          ["\(node.id)", isRunning ? "cut_off" : "unreachable", node.clientAddress]
            + Array(repeating: "-", count: 10))
        continue
      }
      let problem = assessment.problems.first { $0.node == node.id }
      table.add([
        "\(node.id)", Self.role(of: node), node.clientAddress, "\(node.pid)",
        "\(node.term.number)", NumberFormat.grouped(node.appliedIndex.number),
        NumberFormat.grouped(newest.distance(from: node.appliedIndex)),
        NumberFormat.grouped(node.keys), NumberFormat.bytes(node.diskBytes),
        node.details?.diskFreeBytes.map(NumberFormat.bytes) ?? "-",
        problem?.code.rawValue ?? (node.details?.isAvoided == true ? "avoided" : "ok"),
        node.details.map { ControlCharacterEscaper.escape($0.host) } ?? "-",
        NumberFormat.hash(node.stateHash),
      ])
    }
    return table
  }
}
