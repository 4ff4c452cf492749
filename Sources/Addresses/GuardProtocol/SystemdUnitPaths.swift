/// The runtime paths for a systemd unit that runs only on the node that currently holds a service
/// address (a floating IP). The paths are shared by kvnode, systemd and the vipguard process that
/// supervises the unit.
package enum SystemdUnitPaths {
  private static let directory = "/run/quoin-units"

  /// The path of the socket through which systemd activates the vipguard process that supervises
  /// `unit`.
  package static func path(of unit: String) -> String { "\(directory)/\(unit).sock" }

  /// The path of the permit file. systemd starts `unit` only while this file exists.
  package static func permit(of unit: String) -> String { "\(directory)/\(unit).held" }
}
