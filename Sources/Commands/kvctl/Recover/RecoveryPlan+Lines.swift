internal import ClientProtocol
internal import ClusterAdmin
internal import Determinism
internal import Epochs
internal import KeyValueStore
internal import NodeConfig
internal import RaftTypes
internal import WriteAheadLog

extension RecoveryPlan {
  /// The plan as human-readable lines.
  ///
  /// - Parameter withNext: whether to include the recommended next steps.
  func lines(_ state: RecoveredStoreState, withNext: Bool = true) -> [String] {
    let joint = membership.isJoint ? ", membership change in progress" : ""
    var lines = [
      "cluster \(String(cluster.number, radix: 16)), recovery epoch \(cluster.epoch); voters "
        + Self.list(membership.voters) + joint,
      "",
    ]
    lines += table.lines
    for copy in copies {
      lines += copy.contents.damages.map { Terminal.styled("\(copy.directory): \($0)", .red) }
    }
    let store = state.store
    lines += [
      "",
      "best       \(copies[best].directory): has the latest log, up to "
        + Self.describe(copies[best].last),
      "kept       everything up to \(Self.describe(kept)), written \(keptTime.utc):",
      "           \(NumberFormat.counted(store.statistics.keys, "key")) at revision "
        + "\(store.revision.number), state hash \(NumberFormat.hash(store.stateHash))",
    ]
    lines += repairLines
    let rest = NumberFormat.grouped(kept.index.distance(from: knownCommitted))
    lines.append(
      knownCommitted == .zero
        ? "committed  unknown, because there is no snapshot; all entries are kept"
        : "committed  entries up to \(knownCommitted.number) (in a snapshot); the next \(rest) "
          + "entries are also kept, even if never acknowledged")
    lines += lossLines + addressLines
    return withNext ? lines + [""] + nextLines : lines
  }

  private var nextLines: [String] {
    let addresses = membership.members.values.map { "\($0.id.number) at \($0.peerAddress)" }
    guard !hasQuorum || moved.isEmpty else {
      return [
        "next       nothing is lost, and no recovery is needed: update the member addresses, and "
          + "start the nodes",
        "           \(addressCommand)",
      ]
    }
    guard !hasQuorum else {
      return [
        "next       these directories form a quorum: no recovery is needed, start their nodes",
        "           their peer addresses: \(addresses.joined(separator: ", "));",
        "           if their addresses have changed, run kvctl recover address",
      ]
    }
    let apply =
      "start recovery epoch \(nextCluster.epoch) with: kvctl recover apply "
      + copies.map(\.directory).joined(separator: " ")
    guard !absentVoters.isEmpty else {
      return ["next       restore a backup, or accept the loss and \(apply)"]
    }
    return [
      "next       if the other machines only changed addresses, nothing is lost; run kvctl "
        + "recover address",
      "           if they are permanently lost, \(apply)",
    ]
  }

  /// The lost voters whose data directory was not given, as opposed to given but missing entries.
  private var absentVoters: [NodeID] {
    lostVoters.filter { id in !copies.contains { $0.node == id } }
  }

  var addressLines: [String] {
    moved.map { member, file in
      Terminal.styled(
        """
        moved      node \(member.id.number) listens at \(file.peerAddress), but the others expect \
        it at \(member.peerAddress)
        """, .red)
    }
  }

  private var table: Table {
    var table = Table([
      ("DIRECTORY", .left), ("NODE", .right), ("TERM", .right), ("LOG", .left),
      ("LOG TERM", .right), ("SNAPSHOT", .right), ("CORRUPT", .right),
    ])
    for copy in copies {
      let contents = copy.contents
      let first = contents.slots.first?.position.index.number
      let log = first.map { "\($0)-\(copy.last.index.number)" } ?? "empty"
      let snapshot = contents.snapshots.first.map { "\($0.descriptor.position.index.number)" }
      table.add([
        copy.directory, "\(copy.node.number)",
        contents.ballot.map { "\($0.term.number)" } ?? "lost",
        log + (contents.isLogCut ? ", truncated" : ""), "\(copy.last.term.number)", snapshot ?? "-",
        "\(copy.faulty.count)",
      ])
    }
    return table
  }

  private var repairLines: [String] {
    var sources: [Int: Int] = [:]
    for repair in repairs { sources[repair.copy, default: 0] += 1 }
    return sources.sorted { $0.key < $1.key }.map { copy, count in
      "repaired   \(count) corrupt entries, using \(copies[copy].directory)"
    }
  }

  private var lossLines: [String] {
    var lines: [String] = []
    if let firstLost {
      let count = copies[best].last.index.distance(from: firstLost.index) + 1
      lines.append(
        Terminal.styled(
          "lost       \(NumberFormat.grouped(count)) entries starting at "
            + "\(Self.describe(firstLost)): no directory has an intact copy of that entry", .red))
    }
    if mayLoseAcknowledgedWrites {
      let reason =
        absentVoters == lostVoters
        ? "could form a quorum without these nodes"
        : "are a quorum, and lack entries or a directory"
      lines.append(
        Terminal.styled(
          "at risk    writes acknowledged after entry \(kept.index.number): possibly "
            + "everything since \(keptTime.utc); nodes \(Self.list(lostVoters)) \(reason)", .yellow)
      )
    } else if firstLost == nil {
      lines.append(
        Terminal.styled(
          """
          lost       nothing that was acknowledged: every possible quorum includes one of these \
          nodes
          """,
          .green)
      )
    }
    return lines
  }

  static func describe(_ position: LogPosition) -> String {
    "entry \(position.index.number) of term \(position.term.number)"
  }

  private static func list(_ nodes: [NodeID]) -> String {
    nodes.isEmpty ? "none" : nodes.map { "\($0.number)" }.joined(separator: ", ")
  }
}
