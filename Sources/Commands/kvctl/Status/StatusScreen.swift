internal import ClientProtocol
internal import RaftTypes

/// `status` for people: one screen, the worst news first.
struct StatusScreen {
  let status: ClusterStatus
  /// Whether to show the columns that do not fit 80 characters.
  var isWide = false

  static let twoVoters =
    "two voters tolerate no failure: add a third or a witness (kvctl setup --join TOKEN "
    + "--witness), or, before shutting one down, run kvctl member demote NODE"

  var lines: [String] {
    [verdict, leaderLine, addressLine] + backupLines + learnerLines + levelLines + [""]
      + nodeTable.omitting(isWide ? [] : ["TERM", "APPLIED", "STATE"]).lines
      + warnings
  }

  private var voters: [NodeStatus] {
    status.nodes.filter { $0.standing == .voter || $0.standing == .leaving }
  }
  private var reachable: Int { voters.count { $0.reachable } }
  private var needed: Int { voters.count / 2 + 1 }

  private var verdict: String {
    guard !voters.isEmpty else {
      return Terminal.styled("not a member", .red) + "   this node has not joined a cluster"
    }
    let quorum =
      "\(reachable) of \(voters.count) voters reachable, \(needed) needed" + stragglers + others
    guard status.leader != nil, reachable >= needed else {
      let problem = status.nodes.contains(where: \.isSuperseded) ? "superseded" : "no quorum"
      return Terminal.styled(problem, .red) + "   \(quorum)"
    }
    guard voters.count(where: \.canStore) >= needed else {
      return Terminal.styled("cannot write", .red) + "   \(quorum); too few have a working disk"
    }
    let mood: Terminal.Style = status.canLose > 0 ? .green : .yellow
    let reserve = status.canLose > 0 ? "can lose \(status.canLose) more" : "cannot lose any more"
    return Terminal.styled(reserve, mood) + "   \(quorum)"
  }

  /// Why fewer may fail than the reachable ones would allow. While a voter leaves, its successor's
  /// half decides as well.
  private var stragglers: String {
    guard status.leader != nil, !voters.contains(where: { $0.standing == .leaving }) else {
      return ""
    }
    return status.canLose < reachable - needed ? ", some are lagging" : ""
  }

  /// Who belongs to the cluster, or is here, and does not decide.
  private var others: String {
    status.nodes.filter { !voters.contains($0) }.map { ", \($0.id) \(Self.word($0.standing))" }
      .joined()
  }

  private static func word(_ standing: Standing) -> String {
    standing == .stranger ? "not a member" : standing.rawValue
  }

  private static func role(of node: NodeStatus) -> String {
    guard node.standing == .voter else { return word(node.standing) }
    return node.details?.isWitness == true && node.role == .follower
      ? "witness" : node.role.rawValue
  }

  private var leaderLine: String {
    let place = "term \(status.term.number), revision \(Figures.grouped(status.revision.number))"
    guard let leader = status.nodes.first(where: { $0.id == status.leader }) else {
      return "leader   \(Terminal.styled("none", .red))   \(place)"
    }
    return "leader   \(leader.id) at \(leader.clientAddress)   \(place)"
  }

  private var addressLine: String {
    let cluster = "   cluster \(status.cluster)"
    guard let vip = status.vip else {
      let hasWitness = status.nodes.contains { $0.details?.isWitness == true }
      return "address  none configured" + (hasWitness ? " on this node" : "") + cluster
    }
    let holder = vip.holder.map { "held by \($0)" } ?? Terminal.styled("held by nobody", .red)
    return "address  \(vip.address) \(holder)" + cluster
  }

  /// Nothing if a node's version does not say.
  private var backupLines: [String] {
    let reachable = status.nodes.filter(\.reachable)
    let makers = reachable.filter { $0.makesBackups == true }.map { "\($0.id)" }
    guard makers.isEmpty else { return ["backups  on " + makers.joined(separator: ", ")] }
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

  /// Only where there is something to do.
  private var levelLines: [String] {
    guard status.level < status.newestLevel else { return [] }
    let behind = status.behindNewest.map { "\($0)" }.joined(separator: ", ")
    return [
      behind.isEmpty
        ? "upgrade  all nodes support feature level \(status.newestLevel.number); run kvctl "
          + "cluster upgrade"
        : "upgrade  in progress: \(behind) not yet seen running the new binary"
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
        "\(node.term.number)", Figures.grouped(node.appliedIndex.number),
        Figures.grouped(newest.distance(from: node.appliedIndex)), Figures.grouped(node.keys),
        Figures.bytes(node.diskBytes), Figures.hash(node.stateHash),
      ])
    }
    return table
  }

  /// What the nodes say of themselves. Equal logs must have made equal states; anything else is a
  /// defect that nobody should overlook.
  private var warnings: [String] {
    let alive = status.nodes.filter(\.reachable)
    var found = alive.flatMap { node in
      node.remarks.map { Terminal.styled("\(node.id) \($0)", .red) }
    }
    for (place, node) in alive.enumerated() {
      for other in alive[(place + 1)...]
      where node.appliedIndex == other.appliedIndex && node.stateHash != other.stateHash {
        let text =
          "\(node.id) and \(other.id) differ in state hash at index "
          + "\(node.appliedIndex.number); stop writes, run kvctl wal verify"
        found.append(Terminal.styled(text, .red))
      }
    }
    if voters.count == 2 { found.append(Terminal.styled(Self.twoVoters, .yellow)) }
    return found.isEmpty ? [] : [""] + found
  }
}
