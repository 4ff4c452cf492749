/// Installs a `RoutingFilter`, and restores it when another program changes or deletes it.
package final class RoutingFilterMonitor {
  private let filter: RoutingFilter
  private let requests: NetlinkSocket
  private let notifications: NetlinkSocket

  package init(installing filter: RoutingFilter) throws(NetworkError) {
    self.filter = filter
    requests = try NetlinkSocket(.netfilter)
    notifications = try NetlinkSocket(.netfilter, groups: RulesetMonitor.group)
    try PacketFilter(notificationsExceptFrom: requests.port()).attach(to: notifications.descriptor)
    try filter.install(by: requests)
  }

  /// Becomes readable when the ruleset changes.
  package var descriptor: Int32 { notifications.descriptor }

  /// Reinstalls the filter if it may have changed.
  /// - Returns: Whether it is known to have changed.
  package func repair() throws(NetworkError) -> Bool {
    var isModified = false
    let isComplete = notifications.readNotifications {
      if $0.attributes(after: 4)[text: 1] == RoutingFilter.table.name { isModified = true }
    }
    if isModified || !isComplete { try filter.install(by: requests) }
    return isModified
  }
}
