package import AdminSupport
internal import Certificates
internal import ClientProtocol
internal import Determinism
package import Epochs
internal import FoundationEssentials
internal import KeyValueClient
internal import KeyValueStore
internal import PosixStorage
package import RaftTypes
internal import WriteAheadLog

/// Fails over to a standby site after the site that hosted the voters is lost. This starts a new
/// recovery epoch (the cluster's generation after a disaster recovery) with this machine's node as
/// the only voter. The other surviving nodes then join the recovered cluster.
package struct SitePromotion {
  /// The address and last log position of a running survivor.
  struct SurvivingNode: Equatable {
    let id: NodeID
    let address: String
    let last: LogPosition
  }

  package let plan: RecoveryPlan
  private let node: LocalNode
  private let survivors: [NodeID]
  private let survey: MemberLivenessSurvey
  private let others: [SurvivingNode]
  private let dialer: Dialer

  /// Probes the members, and throws unless promotion is safe and this node has the most up-to-date
  /// log among the survivors. Changes nothing.
  package init(_ node: LocalNode, survivors: [NodeID], dialer: Dialer) async throws(CommandFailure)
  {
    (self.node, self.survivors) = (node, survivors)
    self.dialer = dialer
    plan = try RecoveryPlan([SurvivingReplica(reading: node.data)])
    try dialer.encrypt(asStartingNodeIn: node.data)
    survey = try await plan.survey(dialer: dialer)
    others = try Self.validate(survivors, survey, from: NodeID(node.id), plan)
    try checkIsLatest(plan.kept)
  }

  /// Probes the members again, because the lost site may have come back while kvctl was waiting for
  /// the operator's confirmation.
  package func revalidate() async throws(CommandFailure) {
    let latest = try await plan.survey(dialer: dialer)
    _ = try Self.validate(survivors, latest, from: NodeID(node.id), plan)
  }

  /// Checks that failing over to this site is safe, and returns the surviving nodes other than this
  /// one.
  static func validate(
    _ survivors: [NodeID], _ survey: MemberLivenessSurvey, from own: NodeID, _ plan: RecoveryPlan
  ) throws(CommandFailure) -> [SurvivingNode] {
    let membership = plan.membership
    for response in survey.nodes {
      let id = response.id
      if let cluster = response.cluster, cluster != plan.cluster {
        guard cluster.number == plan.cluster.number, cluster.epoch > plan.cluster.epoch else {
          continue
        }
        throw failure(
          "node \(id.number) is already in \(cluster.epochText); run kvctl member token "
            + "--node \(own.number) on that node, then run the printed command on this machine "
            + "with --reset")
      }
      guard !response.hasLeader else {
        throw failure(
          "node \(id.number) has a leader, so the cluster is running: stop the lost site, or "
            + "use kvctl site switch. If this site has already been promoted, rejoin the other "
            + "survivors: get a join command with kvctl member token on the promoted node, and "
            + "run it with --reset on each of them"
        )
      }
      guard survivors.contains(id) || response.cluster == nil else {
        throw failure("node \(id.number) is also running; list it as a survivor, or stop it")
      }
    }
    guard survey.inconclusive.isEmpty else {
      throw failure(
        "\(survey.inconclusive.message); so the cluster may still have a leader. Stop every node "
          + "of the lost site. If a survivor requires a login, pass --user. If one cannot verify "
          + "it without a leader, stop the survivors and use kvctl recover")
    }
    guard survivors.contains(own) else {
      throw failure(
        """
        this machine is node \(own.number), which is not in the list of survivors; add it to \
        the list, or run this command on a survivor
        """)
    }
    guard membership.voters.count(where: survivors.contains) <= membership.voters.count / 2 else {
      throw failure(
        "the survivors form a quorum, so no promotion is needed; start them and make sure "
          + "that they can reach each other, and they will elect a leader"
      )
    }
    return try survivors.filter { $0 != own }.map { id throws(CommandFailure) in
      guard let member = membership.members[id] else {
        throw failure(
          "node \(id.number) is not a member of the cluster; remove it from the list of survivors")
      }
      let response = survey.nodes.first { $0.id == id && $0.cluster == plan.cluster }
      guard let last = response?.lastEntry else {
        throw failure(
          "node \(id.number) did not report its log position at \(member.clientAddress); "
            + "start it, or omit it and lose any writes that only that node has"
        )
      }
      return SurvivingNode(id: id, address: member.clientAddress, last: last)
    }
  }

  private static func failure(_ problem: String) -> CommandFailure {
    CommandFailure("\(problem); nothing was changed")
  }

  private func checkIsLatest(_ own: LogPosition) throws(CommandFailure) {
    guard let best = others.max(by: { $0.last < $1.last }), best.last > own else { return }
    throw Self.failure(
      "node \(best.id.number) has the latest log (entry \(best.last.index.number); this "
        + "node's log ends at entry \(own.index.number)); run this command on "
        + "\(Endpoint(best.address)?.host ?? best.address)")
  }

  /// Lines that describe which data the promotion would keep and which nodes are lost.
  package var summary: [String] {
    let lost = plan.membership.members.keys.filter { !survivors.contains($0) }
    let write = plan.entries.last { if case .command = $0.payload { true } else { false } }
    let time = write.map { "\($0.logTime.utc)" } ?? "\(plan.keptTime.utc) or earlier"
    return [
      "latest log  node \(node.id), up to entry \(plan.kept.index.number)",
      "last write  \(time); anything that the lost site acknowledged later is lost",
      "lost nodes  " + lost.map { "\($0)" }.joined(separator: ", "),
    ] + survey.probes.filter { lost.contains($0.member.id) }.map { "            \($0)" }
  }

  /// Rewrites this node's data so that the node is the only voter in a new recovery epoch (the
  /// cluster's generation after a disaster recovery).
  /// - Returns: Instructions for the operator.
  package func run() async throws -> [String] {
    let isService = node.isInstalled && SystemdController.isPresent
    if isService { try await SystemdController.stop() }
    do { try rewrite() } catch let failure {
      do { if isService { try await SystemdController.start() } } catch {
        throw CommandFailure("\(failure); the node was stopped and did not start again: \(error)")
      }
      throw failure
    }
    if isService { try await SystemdController.start() }
    let address = plan.membership.members[NodeID(node.id)]?.clientAddress ?? ""
    var lines = ["node \(node.id) is the only voter in recovery epoch \(plan.nextCluster.epoch)"]
    if !isService { lines.append("restart the node") }
    for other in others {
      let entry =
        try node.certificateDirectory.hasCA
        ? node.certificateDirectory.makeToken(for: other.id.number, at: address, Date()).text
        : address
      lines += ["on node \(other.id.number):", "  kvctl setup --join \(entry) --reset"]
    }
    return lines
  }

  private func rewrite() throws(CommandFailure) {
    let lock = try OfflineNodeOperations.lock(node.data)
    defer { withExtendedLifetime(lock) {} }
    let final = try RecoveryPlan([SurvivingReplica(reading: node.data)])
    guard final.kept == plan.kept, final.cluster == plan.cluster else {
      throw Self.failure(
        """
        the log grew during the promotion, so a leader is still running; stop all nodes of the \
        lost site and repeat the command
        """
      )
    }
    try RecoveryExecutor(final, RecoveredStoreState(final), keeping: nil).run()
  }
}
