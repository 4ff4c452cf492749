internal import ClientProtocol
internal import KeyValueClient
internal import RaftTypes

/// What the cluster's API says about an address.
struct ReportedAddress: Sendable {
  var holder: Int?
  var isHealthy: Bool
  var standbys: [Int]
  /// Changes with every assignment.
  var assignment: UInt64?
  var remarks = ""
}

extension ReportedAddress {
  init(_ entry: ServiceAddressList.Address, in list: ServiceAddressList) {
    let health = list.nodes.flatMap { node in
      node.health.filter { $0.address == entry.address }.map { (node: node.id, report: $0) }
    }
    let healthy = health.filter { $0.report.state == .healthy }.map(\.node)
    // Earlier releases report only how many nodes may fail.
    let standbys: [NodeID] =
      entry.condition?.standbys
      ?? entry.nodes.filter {
        $0 != entry.holder && healthy.contains($0) && entry.toleratedFailures > 0
      }
    self.init(
      holder: entry.holder.map { Int($0.number) }, isHealthy: list.isServing(entry),
      standbys: standbys.map { Int($0.number) }, assignment: entry.since?.milliseconds,
      remarks: "\(list.condition(of: entry).problem); "
        + health.filter { !$0.report.remark.isEmpty }
        .map { "\($0.node): \($0.report.remark)" }.joined(separator: "; "))
  }

  /// A node counts as able to serve the VIP unless status warns about it.
  init(vipOf status: ClusterStatus) {
    let holder = status.vip?.holder
    let remarks = status.nodes.flatMap { node in
      node.remarks.filter { $0.contains("VIP") }.map { (node: node.id, text: $0) }
    }
    let unable = remarks.filter { $0.text.contains("cannot") }.map(\.node)
    let able = status.nodes.filter { $0.reachable && !unable.contains($0.id) }.map(\.id)
    let hasStandby = !remarks.contains { $0.text.contains("no standby") }
    self.init(
      holder: holder.map { Int($0.number) }, isHealthy: able.contains { $0 == holder },
      standbys: able.filter { hasStandby && $0 != holder }.map { Int($0.number) },
      assignment: status.term.number,
      remarks: remarks.map { "\($0.node): \($0.text)" }.joined(separator: "; "))
  }
}
