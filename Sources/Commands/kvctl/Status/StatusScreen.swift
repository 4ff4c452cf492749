internal import ClientProtocol
internal import KeyValueClient
internal import LineOutput
internal import RaftTypes

/// The human-readable output of `kvctl status`: one screen, with overall health first.
struct StatusScreen {
  let status: ClusterStatus
  /// Whether to show the columns that do not fit 80 characters.
  var isWide = false
  /// If present, replaces the leader's abridged warnings about service addresses.
  var addresses: ServiceAddressList?

  static let twoVotersWarning =
    "two voters tolerate no failure: add a third or a witness (kvctl setup --join TOKEN "
    + "--witness), or, before shutting one down, run kvctl member demote NODE"

  var lines: [String] {
    let summary = [healthLine, leaderLine, addressLine] + backupLines + learnerLines + levelLines
    let outageLines = outages.map { Terminal.styled("outage   \($0)", .red) }
    return outageLines + summary + [""]
      + nodeTable.omitting(isWide ? [] : ["TERM", "APPLIED", "STATE"]).lines
      + warnings
  }

  /// The addresses that are not known to be served. Without a leader, the health line says it all.
  var outages: [String] {
    guard status.leader != nil else { return [] }
    return (vipOutage.map { [ControlCharacterEscaper.escape($0)] } ?? [])
      + addressProblems(in: [.down, .unknown])
  }

  private var vipOutage: String? {
    guard let vip = status.vip else { return nil }
    guard let holder = status.nodes.first(where: { $0.id == vip.holder }) else {
      return "the VIP \(vip.address) has no holder: see kvctl vip status"
    }
    return holder.remarks.first { $0.hasPrefix(NodeStatus.vipBlockedWarning) }
      .map { "\(holder.id) \($0)" }
  }

  private func addressProblems(in states: [ServiceAddressCondition.State]) -> [String] {
    guard let list = addresses else { return [] }
    let all = states.flatMap { state in
      list.addresses.compactMap { address -> String? in
        let condition = list.condition(of: address)
        guard condition.state == state, !condition.problem.isEmpty else { return nil }
        return "\(address.name) at \(address.address) \(condition.problem)"
      }
    }
    let rest = all.count - Limits.statusAddresses
    return all.prefix(Limits.statusAddresses).map { ControlCharacterEscaper.escape($0) }
      + (rest > 0 ? ["and \(rest) more" + ServiceAddressCondition.warningSuffix] : [])
  }

  private func isShownElsewhere(_ warning: String) -> Bool {
    let hasConditions = addresses?.addresses.allSatisfy { $0.condition != nil } == true
    return hasConditions && warning.hasSuffix(ServiceAddressCondition.warningSuffix)
  }

  private var voters: [NodeStatus] {
    status.nodes.filter { $0.standing == .voter || $0.standing == .leaving }
  }
  private var reachable: Int { voters.count { $0.reachable } }
  private var needed: Int { voters.count / 2 + 1 }

  private var healthLine: String {
    guard !voters.isEmpty else {
      return Terminal.styled("not a member", .red) + "   this node has not joined a cluster"
    }
    let quorum =
      "\(reachable) of \(voters.count) voters reachable, \(needed) needed" + laggingNote
      + nonVoterNote
    guard status.leader != nil, reachable >= needed else {
      let problem = status.nodes.contains(where: \.isSuperseded) ? "superseded" : "no quorum"
      return Terminal.styled(problem, .red) + "   \(quorum)"
    }
    guard voters.count(where: \.canStore) >= needed else {
      return Terminal.styled("cannot write", .red) + "   \(quorum); too few have a working disk"
    }
    let style: Terminal.Style = status.canLose > 0 ? .green : .yellow
    let tolerance = status.canLose > 0 ? "can lose \(status.canLose) more" : "cannot lose any more"
    return Terminal.styled(tolerance, style) + "   \(quorum)"
  }

  /// A note that some voters are lagging. It is shown if the cluster's fault tolerance is lower
  /// than expected for its number of reachable voters. It is omitted during joint consensus,
  /// because the membership change itself can lower the fault tolerance.
  private var laggingNote: String {
    guard status.leader != nil, !voters.contains(where: { $0.standing == .leaving }) else {
      return ""
    }
    return status.canLose < reachable - needed ? ", some are lagging" : ""
  }

  /// Lists the nodes that are not voters, each with its member status.
  private var nonVoterNote: String {
    status.nodes.filter { !voters.contains($0) }.map { ", \($0.id) \(Self.label($0.standing))" }
      .joined()
  }

  private static func label(_ status: MemberStatus) -> String {
    status == .stranger ? "not a member" : status.rawValue
  }

  private static func role(of node: NodeStatus) -> String {
    guard node.standing == .voter else { return label(node.standing) }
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
    let holder = vip.holder.map { "held by \($0)" } ?? Terminal.styled("held by nobody", .red)
    return "address  \(vip.address) \(holder)" + cluster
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
    let learners = status.nodes.filter { $0.standing == .learner }.map { node in
      guard node.reachable else { return Terminal.styled("\(node.id) unreachable", .red) }
      guard let lag = node.details?.lagMilliseconds else { return "\(node.id) unknown" }
      let text = "\(node.id) \(lag / 1000).\(lag % 1000 / 100) s"
      return lag < 10_000 ? text : Terminal.styled(text, .red)
    }
    return learners.isEmpty ? [] : ["lag      " + learners.joined(separator: ", ")]
  }

  /// The upgrade status. Empty if the cluster is at the newest feature level, or has no leader: a
  /// restarted node needs one before it can apply the latest raise.
  private var levelLines: [String] {
    guard status.leader != nil, status.level < status.newestLevel else { return [] }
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
      ("APPLIED", .right), ("LAG", .right), ("KEYS", .right), ("DISK", .right), ("STATE", .left),
    ])
    let newest = status.nodes.map(\.commitIndex).max() ?? .zero
    for node in status.nodes {
      guard node.reachable else {
        table.add([
          "\(node.id)", "unreachable", node.clientAddress, "-", "-", "-", "-", "-", "-", "-",
        ])
        continue
      }
      table.add([
        "\(node.id)", Self.role(of: node),
        node.clientAddress, "\(node.pid)",
        "\(node.term.number)", NumberFormat.grouped(node.appliedIndex.number),
        NumberFormat.grouped(newest.distance(from: node.appliedIndex)),
        NumberFormat.grouped(node.keys),
        NumberFormat.bytes(node.diskBytes), NumberFormat.hash(node.stateHash),
      ])
    }
    return table
  }

  /// The nodes' own warnings, plus any state hash mismatch. Nodes at the same applied index must
  /// have the same state, so a mismatch is a serious defect.
  private var warnings: [String] {
    let alive = status.nodes.filter(\.reachable)
    var found = alive.flatMap { node in
      node.remarks.filter { !isShownElsewhere($0) }.map {
        Terminal.styled("\(node.id) \($0)", .red)
      }
    }
    for (index, node) in alive.enumerated() {
      for other in alive[(index + 1)...]
      where node.appliedIndex == other.appliedIndex && node.stateHash != other.stateHash {
        let text =
          "\(node.id) and \(other.id) differ in state hash at index "
          + "\(node.appliedIndex.number); stop writes, run kvctl wal verify"
        found.append(Terminal.styled(text, .red))
      }
    }
    found += addressProblems(in: [.serving]).map { Terminal.styled($0, .yellow) }
    if voters.count == 2 { found.append(Terminal.styled(Self.twoVotersWarning, .yellow)) }
    return found.isEmpty ? [] : [""] + found
  }
}
