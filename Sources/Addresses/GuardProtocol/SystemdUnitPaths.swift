/// The runtime paths for a systemd unit that runs only on the node that currently holds a service
/// address (a floating IP). The paths are shared by kvnode, systemd and the vipguard process that
/// supervises the unit.
package enum SystemdUnitPaths {
  package static let directory = "/run/quoin-units"

  /// The path of the socket through which systemd activates the vipguard process that supervises
  /// `unit`.
  package static func path(of unit: String) -> String { "\(directory)/\(unit).sock" }

  /// The path of the permit file. systemd starts `unit` only while this file exists.
  package static func permit(of unit: String) -> String { "\(directory)/\(unit).held" }

  /// The `PinRecord` of `unit`. While it exists, the unit outlives its supervisor.
  package static func pin(of unit: String) -> String { "\(directory)/\(unit).pinned" }

  /// The unit whose permit or pin record has this file name.
  package static func runningUnit(ofFile name: String) -> String? {
    [".held", ".pinned"].first(where: name.hasSuffix).map { String(name.dropLast($0.count)) }
  }

  /// The script that systemd runs if the supervisor of `unit` dies or hangs.
  package static func killScript(of unit: String) -> String { "\(directory)/\(unit).kill" }

  /// A file that exists from a change to the drop-ins of `unit` until systemd has loaded them.
  package static func reloadMarker(of unit: String) -> String { "\(directory)/\(unit).reload" }

  /// The drop-in, written by setup, that makes a unit depend on its permit.
  package static let permitDropIn = "50-quoin.conf"
  /// Begins the name of a link to `permitDropIn` under a managed unit's canonical name. systemd
  /// applies drop-ins in the order of their names, and a later one could reset the condition.
  package static let canonicalLinkPrefix = "zzzz-main-"

  /// Whether this drop-in belongs to a managed unit itself, not to a unit that stops with it.
  package static func isManagedUnitDropIn(_ path: String) -> Bool {
    let name = path.split(separator: "/").last ?? ""
    return name == permitDropIn || name.hasPrefix(canonicalLinkPrefix)
  }

  /// The name of the supervisor's socket unit and service template, without a suffix.
  package static func supervisor(of unit: String) -> String {
    "quoin-hold-" + String(unit.dropLast(".service".count).map { $0 == "@" ? "_" : $0 })
  }

  /// The drop-in whose presence says that root accepts mounts among a managed unit's members.
  package static let mountsDropIn = "50-quoin-allow-mounts.conf"
}
