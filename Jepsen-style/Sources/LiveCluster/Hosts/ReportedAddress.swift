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
    let standbys = entry.nodes.filter {
      $0 != entry.holder && healthy.contains($0) && entry.toleratedFailures > 0
    }
    self.init(
      holder: entry.holder.map { Int($0.number) }, isHealthy: list.isServing(entry),
      standbys: standbys.map { Int($0.number) }, assignment: entry.since?.milliseconds,
      remarks: health.filter { !$0.report.remark.isEmpty }
        .map { "\($0.node): \($0.report.remark)" }.joined(separator: "; "))
  }

  init(vipOf status: ClusterStatus) {
    let holder = status.vip?.holder
    self.init(
      holder: holder.map { Int($0.number) }, isHealthy: holder != nil,
      standbys: status.nodes.filter { $0.reachable && $0.id != holder }.map { Int($0.id.number) },
      assignment: status.term.number)
  }
}
