internal import ClientProtocol
internal import Determinism
internal import RaftTypes

/// The successive holders of the virtual IP, and how each assignment ended.
struct VIPHistoryTable {
  /// One assignment of the virtual IP to a node, recorded in the Raft log as a claim.
  struct Row: Equatable {
    enum EndReason: Equatable {
      case stillHeld
      /// The node released the virtual IP before it was next assigned.
      case released
      /// No release was recorded: the process or host failed, or was partitioned.
      case holderLost
      /// The virtual IP was reassigned before this node had acquired it.
      case neverHeld
    }

    let term: Term
    let node: NodeID
    let since: LogTime
    /// The time at which the node released the virtual IP or, if no release was recorded, the time
    /// of the next assignment. Nil while the node still holds the virtual IP.
    let until: LogTime?
    let endReason: EndReason
    /// The time in milliseconds between the end of the previous holder's assignment, as recorded in
    /// the log, and this node's acquisition of the virtual IP.
    let gap: UInt64?
    /// The time in milliseconds without service, including failure detection. Nil if unknown.
    let downtime: UInt64?
  }

  let rows: [Row]

  /// - Parameter claims: The VIP claims from the Raft log, in ascending order of term.
  init(_ claims: [VIPClaimHistory.Entry]) {
    var rows: [Row] = []
    for (index, claim) in claims.enumerated() {
      let next = index + 1 < claims.count ? claims[index + 1] : nil
      let endReason: Row.EndReason
      switch (claim.heldAt, claim.releasedAt, next) {
      case (nil, nil, .some): endReason = .neverHeld
      case (_, .some, _): endReason = .released
      case (.some, nil, .some): endReason = .holderLost
      case (_, nil, nil): endReason = .stillHeld
      }
      // The successor's clock may lag, so clamp the gap at zero.
      let previous = rows.last { $0.endReason != .neverHeld }
      let gap = previous?.until.flatMap { end in
        claim.heldAt.map { $0 > end ? $0.milliseconds - end.milliseconds : 0 }
      }
      rows.append(
        Row(
          term: claim.term, node: claim.claim.node, since: claim.heldAt ?? claim.claimedAt,
          until: claim.releasedAt ?? next?.claimedAt, endReason: endReason, gap: gap,
          downtime: previous?.endReason == .released ? gap : claim.downtime?.milliseconds))
    }
    self.rows = rows
  }

  /// The formatted table, newest row last.
  var lines: [String] {
    var table = Table([
      ("TERM", .right), ("NODE", .left), ("SINCE", .left), ("FOR", .right), ("GAP", .right),
      ("ENDED", .left), ("DOWN", .right),
    ])
    for row in rows {
      let length = row.until.map { $0 > row.since ? $0.milliseconds - row.since.milliseconds : 0 }
      table.add([
        "\(row.term.number)", "\(row.node)", row.since.utc,
        length.map { NumberFormat.seconds(Double($0) / 1000) } ?? "-",
        row.gap.map { "\($0) ms" } ?? "-", row.endReason.label,
        row.downtime.map { "\($0) ms" } ?? "-",
      ])
    }
    return table.lines
  }
}

extension VIPHistoryTable.Row.EndReason {
  fileprivate var label: String {
    switch self {
    case .stillHeld: "still held"
    case .released: "released"
    case .holderLost: "holder lost"
    case .neverHeld: "never acquired"
    }
  }
}
