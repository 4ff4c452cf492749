internal import ClientProtocol
internal import KeyValueClient
internal import RaftTypes

/// Formats the membership as a table or as JSON.
struct MemberReport {
  let membership: MembershipResponse
  /// The server's raw JSON response.
  let document: [UInt8]
  /// Whether to show the columns that do not fit 80 characters.
  var isWide = false

  func print(as format: OutputFormat) throws(OutputError) {
    try Printer.print(as: format, json: document, lines)
  }

  var lines: [String] {
    var table = Table([
      ("NODE", .left), ("STATUS", .left), ("PEERS", .left), ("CLIENTS", .left), ("DISK", .left),
      ("LAG", .right),
    ])
    for member in membership.members {
      table.add([
        "\(member.id)", statusText(member), member.peerAddress, member.clientAddress,
        "\(member.disk)", member.lag.map { NumberFormat.grouped($0) } ?? "-",
      ])
    }
    var notes: [String] = []
    if membership.leader == nil { notes.append("no leader is known: this list may be stale") }
    if membership.isJoint || !membership.isCommitted {
      notes.append("a membership change is in progress")
    }
    return table.omitting(isWide ? [] : ["DISK"]).lines + notes
  }

  private func statusText(_ member: MembershipResponse.Member) -> String {
    var text = member.memberStatus.rawValue
    if let old = member.replaces { text += " for \(old)" }
    if member.id == membership.leader { text += ", leads" }
    return text
  }
}
