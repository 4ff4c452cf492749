internal import ClientProtocol
internal import KeyValueClient
internal import RaftTypes

/// The members for people and for scripts.
struct MemberReport {
  let membership: MembershipAnswer
  /// As the server wrote it.
  let document: [UInt8]
  /// Whether to show the columns that do not fit 80 characters.
  var isWide = false

  func print(as format: OutputFormat) throws(OutputFault) {
    try Printer.print(as: format, json: document, lines)
  }

  var lines: [String] {
    var table = Table([
      ("NODE", .left), ("STATUS", .left), ("PEERS", .left), ("CLIENTS", .left), ("DISK", .left),
      ("LAG", .right),
    ])
    for member in membership.members {
      table.add([
        "\(member.id)", words(member), member.peerAddress, member.clientAddress,
        "\(member.disk)", member.lag.map { Figures.grouped($0) } ?? "-",
      ])
    }
    var notes: [String] = []
    if membership.leader == nil { notes.append("no leader is known: this list may be stale") }
    if membership.isJoint || !membership.isCommitted {
      notes.append("a membership change is in progress")
    }
    return table.omitting(isWide ? [] : ["DISK"]).lines + notes
  }

  private func words(_ member: MembershipAnswer.Member) -> String {
    var words = member.standing.rawValue
    if let old = member.replaces { words += " for \(old)" }
    if member.id == membership.leader { words += ", leads" }
    return words
  }
}
