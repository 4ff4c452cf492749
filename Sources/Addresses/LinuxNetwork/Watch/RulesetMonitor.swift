/// Notices other programs' changes to the nftables ruleset. Its socket is also the proof that the
/// guard is running: see `GuardID`.
final class RulesetMonitor {
  /// The bit of NFNLGRP_NFTABLES.
  static let group: UInt32 = 1 << 6

  enum TableState {
    case untouched
    /// Notifications were lost.
    case unknown
    case modified
  }

  let id = GuardID.random()
  let socket: NetlinkSocket
  /// What other programs have done to this guard's tables, as of the last `update()`.
  var state = TableState.untouched
  private var hasChanged = false

  init(ignoring requests: NetlinkSocket) throws(NetworkError) {
    socket = try NetlinkSocket(.netfilter, groups: Self.group, port: id.port)
    try PacketFilter(notificationsExceptFrom: requests.port()).attach(to: socket.descriptor)
  }

  func update() {
    let isComplete = socket.readNotifications { notification in
      // All notifications except NFT_MSG_NEWGEN have the table's name as attribute 1.
      let type = notification.type & 0xff
      guard type != 15, let table = notification.attributes(after: 4)[text: 1] else { return }
      let owner = GuardID(table: table)
      if owner == id { state = .modified }
      // Other guards renew continuously. Only a new table (type 0) matters: it may be a leftover.
      let isOtherGuard = owner != id && owner != nil
      if !isOtherGuard || type == 0 { hasChanged = true }
    }
    guard !isComplete else { return }
    hasChanged = true
    if state == .untouched { state = .unknown }
  }

  /// Whether the ruleset may have changed since the last call.
  func takeChange() -> Bool {
    update()
    defer { hasChanged = false }
    return hasChanged
  }
}
