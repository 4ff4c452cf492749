/// What a translation has to say about some lines of a keepalived.conf. It never repeats the value
/// of a setting that it skips, which may be a password.
package struct KeepalivedNote: Hashable {
  package enum Kind: String {
    /// The setting's effect is lost.
    case untranslated = "not translated"
    case changed
    /// The translation works only after a step on the hosts.
    case action = "to do"
    /// The setting concerns only VRRP or keepalived itself.
    case unneeded = "not needed"
  }

  package let file: String
  package let lines: ClosedRange<Int>
  package let kind: Kind
  package let keyword: String
  package let reason: String

  package var text: String {
    let range = lines.count > 1 ? "\(lines.lowerBound)-\(lines.upperBound)" : "\(lines.lowerBound)"
    return "\(file):\(range): \(kind.rawValue): \(keyword.isEmpty ? "" : keyword + ": ")\(reason)"
  }

  /// Why a keyword is skipped. Each entry lists prefixes of keywords, and the first match applies.
  private static let reasons: [(prefixes: String, kind: Kind, reason: String)] = [
    (
      "vrrp_script vrrp_track_process delay_loop connect_timeout retry nb_get_retry virtualhost",
      .unneeded, "no translated check uses it"
    ),
    ("virtual_server_group", .unneeded, "no translated virtual_server uses it"),
    ("priority preempt", .untranslated, "to prefer a host, set nodes: [ID, …] and failback"),
    ("unicast_peer", .changed, "heartbeats are broadcast; kvctl status warns if they do not pass"),
    ("track_interface", .changed, "the other members probe the address instead"),
    ("track_ vrrp_track_ bfd_", .untranslated, "write a check program that tests this"),
    ("notification_ smtp_", .untranslated, "Quoin sends no mail; use its Prometheus alerts"),
    (
      "notify vrrp_notify_", .untranslated,
      "for an address, set hook to a program that accepts claim|release ADDRESS SERVICE"
    ),
    ("virtual_routes virtual_rules", .untranslated, "a hook must make this change"),
    ("static_", .untranslated, "put this into the host's network configuration"),
    ("use_vmac use_ipvlan vmac_", .untranslated, "the address moves by gratuitous ARP"),
    ("lb_algo lvs_sched", .changed, "backends are chosen by a weighted hash of the connection"),
    ("status_code digest regex", .changed, "every HTTP status from 200 to 399 passes"),
    ("delay_before_retry", .changed, "a failed check is repeated at the usual interval"),
    ("user script_user", .changed, "programs run as kvnode's user, without privileges"),
    (
      "MISC_ SMTP_ DNS_ UDP_ PING_ BFD_ FILE_ TCP_CHECK HTTP_GET SSL_GET url", .untranslated,
      "a balancer has one TCP or HTTP check for all backends; see backend_check"
    ),
    ("~", .untranslated, "sequences and lists are not expanded; write out their lines"),
    (
      "state virtual_router_id advert_int unicast_ mcast_ garp_ vrrp_garp vrrp_gna vrrp_mcast "
        + "vrrp_strict vrrp_version vrrp_skip version router_id lvs_id lvs_sync debug nat_mask "
        + "enable_script_security init_fail auth", .unneeded,
      "it configures only VRRP or keepalived itself"
    ),
  ]

  static func reason(forSkipping keyword: String) -> (kind: Kind, reason: String) {
    let entry = reasons.first {
      $0.prefixes.split(separator: " ").contains(where: keyword.hasPrefix)
    }
    return (entry?.kind ?? .untranslated, entry?.reason ?? "Quoin has no equivalent")
  }
}
